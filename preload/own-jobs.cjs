// Remembers the jobs that this process adds before its pod is ready. It may run only those: a startup or a migration
// may wait for one, and at a first install no other pod exists.
'use strict';

const { onNew, patch } = require('./hooks.cjs');

class OwnJobs {
  /** @param {() => boolean} isNeeded Whether the pod has not been ready yet. */
  constructor(isNeeded) {
    /** @type {Map<string, Set<string>>} IDs of unfinished jobs by queue, oldest first. */
    this.ids = new Map();
    const known = new WeakSet();
    // Queues and producers of flows have these methods.
    onNew(
      'held jobs',
      methods => 'add' in methods && 'addBulk' in methods,
      producer => {
        const methods = Object.getPrototypeOf(producer);
        if (known.has(methods)) return;
        known.add(methods);
        for (const name of ['add', 'addBulk']) {
          patch(
            'held jobs',
            () => methods,
            name,
            add => (isNeeded() ? this.record(add()) : add()),
          );
        }
      },
    );
  }

  /** @param {Promise<any>} adding */
  async record(adding) {
    const added = await adding;
    this.insert(added);
    return added;
  }

  /** @param {any} added A job, a node of a flow, or a list of them. */
  insert(added) {
    if (!added) return;
    if (Array.isArray(added)) {
      added.forEach(item => this.insert(item));
    } else if (added.job) {
      this.insert(added.children);
      this.insert(added.job);
    } else if (added.opts && !added.opts.repeat) {
      this.ids.set(added.queueName, (this.ids.get(added.queueName) || new Set()).add(added.id));
    }
  }

  /**
   * @param {string} queue
   * @returns {string[]}
   */
  of(queue) {
    return [...(this.ids.get(queue) || [])];
  }

  /**
   * Forgets the jobs that have finished. If no job could run, the next search begins with others.
   * @param {string} queue
   * @param {import('./bullmq.cjs').Search} search
   */
  update(queue, { job, searched, finished }) {
    const ids = this.ids.get(queue);
    if (!ids) return;
    finished.forEach(id => ids.delete(id));
    if (job) return;
    for (const id of searched) {
      if (ids.delete(id)) ids.add(id);
    }
  }
}

module.exports = { OwnJobs };
