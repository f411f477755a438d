// The style of all Markdown files. `make lint` checks it.
import relativeLinks from 'markdownlint-rule-relative-links';
import plainWords from './plain-words.mjs';

export default {
  customRules: [plainWords, relativeLinks],
  config: {
    'relative-links': true,
    'line-length': { line_length: 120, tables: false, code_blocks: false },
    'table-column-style': false,
    'proper-names': { names: ['BullMQ', 'CabloyJS', 'GitHub', 'Kubernetes'], code_blocks: false },
  },
};
