// Fails if Rust modules of the product import each other in a circle. Usage: import-circles.mjs FOLDER...
//
// It compares modules that have the same parent. An import by a child counts for its parent. Tests do not count.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Expands `a::{b, c::{d, e}}` into the paths that it names. */
function expand(tree) {
  const innermost = /((?:\w+::)+)\{([^{}]*)\}/;
  while (innermost.test(tree)) {
    tree = tree.replace(innermost, (_, start, items) => items.split(',').filter(Boolean).map(item => start + item).join());
  }
  return tree.split(',');
}

/** Returns the absolute paths that the code of `module` names. */
function importsOf(module, text) {
  const code = text.replace(/^#\[cfg\((all\()?test\b.*\n(#.*\n)*(pub\S* )?mod \w+ \{[^]*?^\}/gm, '').replace(/^\s*\/\/.*/gm, '');
  // In an inline module, `super` is the file itself.
  const flat = code.replace(/^(pub\S* )?mod \w+ \{[^]*?^\}/gm, inline => inline.replace(/(?<!::)\bsuper::/g, 'self::'));
  const trees = [...flat.matchAll(/\buse ((?:crate|super)::[^;]+);/g)].map(match => match[1].replace(/ as \w+|\s/g, ''));
  const paths = [...trees.flatMap(expand), ...flat.match(/\b(crate|super)(::\w+)+/g) ?? []];
  const step = (path, name) => (name === 'crate' ? [] : name === 'super' ? path.slice(0, -1) : [...path, name]);
  return paths.map(path => path.split('::').reduce(step, module));
}

/** Returns for each module the siblings that it imports, each with a file that does so. */
function graphOf(folder) {
  const graph = new Map();
  const isProduct = file => file.endsWith('.rs') && !/(^|\/)(lib|main|bin|fixtures|\w*tests)(\.rs|\/)/.test(file);
  for (const file of readdirSync(folder, { recursive: true }).filter(isProduct).sort()) {
    const module = file.replace(/(\/mod)?\.rs$/, '').split('/');
    for (const path of importsOf(module, readFileSync(join(folder, file), 'utf8'))) {
      const depth = module.findIndex((name, index) => name !== path[index]);
      if (depth < 0 || depth >= path.length) continue;
      const [from, to] = [module, path].map(names => names.slice(0, depth + 1).join('::'));
      graph.set(from, (graph.get(from) ?? new Map()).set(to, file));
    }
  }
  return graph;
}

for (const folder of process.argv.slice(2)) {
  const graph = graphOf(folder), finished = new Set();
  const visit = (module, way) => {
    if (way.includes(module)) {
      const circle = way.slice(way.indexOf(module));
      const steps = circle.map((from, index) => `${from} (${graph.get(from).get(circle[index + 1] ?? module)})`);
      console.error(`${folder}: import circle: ${steps.join(' -> ')} -> ${module}`);
      process.exitCode = 1;
    } else if (!finished.has(module)) {
      for (const next of graph.get(module)?.keys() ?? []) visit(next, [...way, module]);
      finished.add(module);
    }
  };
  for (const module of graph.keys()) visit(module, []);
}
