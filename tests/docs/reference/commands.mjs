// Renders the help of the programs.
import assert from 'node:assert/strict';
import { run } from '../manual.mjs';
import { code, table } from './table.mjs';

const HEAD = ['Argument', 'Meaning'];

/** Subcommands of the agent that people run. The operator writes the others into the pods. */
const AGENT_TOOLS = ['probe'];

/** Options that most commands of `cabloy` share. */
const SHARED = /--(namespace|context|app|kubeconfig) /;

/**
 * Parses the short help of a command. Each entry is a subcommand or an argument, with its meaning.
 * @param {string[]} command
 */
function help([program, ...args]) {
  const { stdout } = run(program, [...args, '-h']);
  const [about, usage] = stdout.split('\n\n');
  assert.match(usage, /^Usage: /);
  // A long list has each meaning on a line of its own.
  const lines = stdout.replace(/\n {10,}/g, '  ').matchAll(/^ +(\S.*?) {2,}(.*)$/gm);
  const entries = [...lines].map(([, name, meaning]) => [name, meaning]);
  return {
    about,
    usage: usage.replace('Usage: ', ''),
    entries: entries.filter(([name]) => !/^help$|--help$|--version$/.test(name)),
  };
}

/**
 * Returns a row, in which notes such as `[default: 1]` are sentences.
 * @param {string[]} entry
 */
function row([name, meaning]) {
  const text = meaning
    .replace(/`[^`]*`|</g, it => (it === '<' ? '&lt;' : it))
    .replace(' [default: ""]', '')
    .replace(/ \[possible values: (.*)\]$/, '. Values: $1')
    .replace(/ \[default: (\S+)\]/, '. Default `$1`')
    .replace(/ \[env: (\w+)=\]/, '. Variable `$1`');
  return [code(name), text];
}

/**
 * Returns the names of a program's subcommands.
 * @param {string} program
 */
const subcommands = program => help([program]).entries.map(([name]) => name);

/**
 * Returns the paragraphs about these subcommands.
 * @param {string} program
 * @param {string[]} names
 */
function sections(program, names) {
  return names.flatMap(name => {
    const { about, usage, entries } = help([program, name]);
    const shares = entries.filter(([it]) => SHARED.test(it)).length === 4;
    const own = entries.filter(([it]) => !(shares && SHARED.test(it)));
    const text = [`## ${program} ${name}`, `\`\`\`text\n${usage}\n  ${about}\n\`\`\``];
    return own.length > 0 ? [...text, table(HEAD, own.map(row))] : text;
  });
}

/** Returns the commands that people run. Users configure the operator through its chart. */
export function commands() {
  const shared = help(['cabloy', 'status']).entries.filter(([name]) => SHARED.test(name));
  const common = ['## Options of all commands that use a cluster', table(HEAD, shared.map(row))];
  const own = sections('cabloy', subcommands('cabloy'));
  return [...common, ...own, ...sections('cabloy-agent', AGENT_TOOLS)].join('\n\n');
}

/** Returns the commands of the agent that only the operator uses. */
export function agentCommands() {
  const names = subcommands('cabloy-agent').filter(name => !AGENT_TOOLS.includes(name));
  return sections('cabloy-agent', names).join('\n\n');
}
