// Keeps a page current. It changes only the nodes that differ, so focus, selection and scroll position survive.
let rest = document.currentScript.dataset.every * 1000;

/** Time in which the dashboard answers, even if the cluster hangs. */
const ANSWER_MS = 10_000;

/** Status of a page that says why the state cannot be read. */
const UNAVAILABLE = 502;

/** Time after which a request is given up, so that the next one can start. */
const TIMEOUT_MS = 60_000;

let refreshedAt = Date.now();

/** @type {(node: Node) => boolean} */
const isSelected = node => !getSelection().isCollapsed && getSelection().containsNode(node, true);

/** @type {(node: any) => string} A row keeps its node when it moves. Other nodes are matched by their order. */
const keyOf = node => `${node.nodeName} ${node.id || node.dataset?.key || ''}`;

/**
 * Makes a node of this page equal to one of the next.
 * @param {any} node
 * @param {any} next
 */
function update(node, next) {
  if (node.isEqualNode(next)) return;
  if (node.nodeType !== Node.ELEMENT_NODE) {
    if (!isSelected(node)) node.nodeValue = next.nodeValue;
    return;
  }
  for (const name of node.getAttributeNames()) if (!next.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of next.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);

  const unused = new Map();
  for (const child of node.childNodes) {
    if (!unused.has(keyOf(child))) unused.set(keyOf(child), []);
    unused.get(keyOf(child)).push(child);
  }
  const children = [...next.childNodes].map(wanted => {
    const child = unused.get(keyOf(wanted))?.shift();
    if (child) update(child, wanted);
    return child || wanted;
  });
  const isInUse = child => child.contains(document.activeElement) || isSelected(child);
  // A row that has left the list stays while it has the focus or selected text.
  for (const child of [...unused.values()].flat()) if (!(child.dataset?.key && isInUse(child))) child.remove();

  // A node that moves loses focus and selection. So the others move around it.
  let place = node.firstChild;
  for (const child of children) {
    if (child === place || (child.parentNode === node && isInUse(child))) place = child.nextSibling;
    else node.insertBefore(child, place);
  }
}

/**
 * @param {string[]} selectors Parts of the page. An error page may lack some.
 * @param {Document} next
 */
function updateParts(selectors, next) {
  for (const selector of selectors) {
    const part = document.querySelector(selector);
    const wanted = next.querySelector(selector);
    if (part && wanted) update(part, wanted);
  }
}

/**
 * Keeps the last state, and adds why there is no newer one.
 * @param {Document} errorPage
 */
function showError(errorPage) {
  updateParts(['#outage'], errorPage);
  const parts = [...errorPage.querySelectorAll('#error-page h1, #error-page pre')];
  document.getElementById('error').textContent = parts.map(part => part.textContent).join(' ');
}

async function refresh() {
  const address = location.href;
  try {
    // With an expired key, other requests get a 401, for which the browser opens its own password box.
    const headers = { accept: 'text/html' };
    const answer = await fetch(address, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (answer.status === 403) location.reload();
    const next = new DOMParser().parseFromString(await answer.text(), 'text/html');
    // The user has typed another filter in the meantime.
    if (address !== location.href) return;
    // A proxy has answered in place of the dashboard.
    if (!next.querySelector('#outage')) throw answer.status;

    if (document.querySelector('#error-page')) {
      // The page that was asked for has its own title and its own interval.
      if (answer.status !== UNAVAILABLE) return location.reload();
    } else if (!answer.ok) {
      showError(next);
      throw answer.status;
    }
    updateParts(['main', 'footer'], next);
    // A page that does not change by itself may have refreshed only to see an outage end.
    rest = next.querySelector('script').dataset.every * 1000;
    refreshedAt = Date.now();
    document.body.classList.remove('stale');
  } catch {
    document.body.classList.add('stale');
  }
}

async function keepCurrent() {
  if (!document.hidden) await refresh();
  if (rest) setTimeout(keepCurrent, rest);
}

// A page also ages without an error: its request hangs, its tab is hidden, or the computer sleeps.
function markIfOld() {
  if (rest && Date.now() - refreshedAt > rest + ANSWER_MS) document.body.classList.add('stale');
}

if (rest) {
  setTimeout(keepCurrent, rest);
  setInterval(markIfOld, 1000);
  document.addEventListener('visibilitychange', () => {
    markIfOld();
    if (rest && !document.hidden) refresh();
  });
}

// Filters the list while the user types. Without JavaScript, Enter does it.
let typing;
document.addEventListener('input', event => {
  if (event.target.type !== 'search') return;
  history.replaceState(null, '', '?' + new URLSearchParams(new FormData(event.target.form)));
  const text = event.target.value.trim().toLowerCase();
  const rows = [...document.querySelectorAll('#schedules tbody tr')];
  if (rows.length === 0) {
    // Only the agent has all runs.
    clearTimeout(typing);
    typing = setTimeout(refresh, 250);
    return;
  }
  for (const row of rows) {
    row.hidden = ![...row.querySelectorAll('th a, .purpose')].some(it => it.textContent.toLowerCase().includes(text));
  }
  document.getElementById('no-match').hidden = rows.some(row => !row.hidden);
});

// Shows that a request is on its way. The browser may restore this page when the user goes back.
const setBusy = isBusy => document.querySelector('form[method=post] button')?.toggleAttribute('disabled', isBusy);
document.addEventListener('submit', () => setBusy(true));
addEventListener('pageshow', () => setBusy(false));
