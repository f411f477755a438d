// Renders the help of the programs.
import assert from 'node:assert/strict';
import { captures, run } from '../manual.mjs';
import { code, table } from './table.mjs';

const HEAD = ['Argument', 'Meaning'];

/** Subcommands of the agent that people run. The operator writes the others into the pods. */
const AGENT_TOOLS = ['probe'];

/** Options that most commands of `cabloy` share. */
const SHARED = /--(namespace|context|app|kubeconfig) /;

/** Commands of `cabloy` that have a section, because other pages link to it. The others share one table. */
const WITH_SECTION = ['dev'];

/** Meaning of the option `--output` in most commands that have it. */
const USUAL_OUTPUT = /^Output format\. Later versions/;

/** Meaning of `NAME` in most commands that have it. */
const USUAL_NAME = /^Names? of (a schedule|schedules)$/;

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
 * Returns the help of a subcommand, without the options of all commands that use a cluster.
 * @param {string} program
 * @param {string} name
 */
function describe(program, name) {
  const { about, usage, entries } = help([program, name]);
  const shares = entries.filter(([it]) => SHARED.test(it)).length === 4;
  return { name, about, usage, entries: entries.filter(([it]) => !(shares && SHARED.test(it))) };
}

/**
 * Returns the paragraphs about these subcommands.
 * @param {string} program
 * @param {string[]} names
 */
function sections(program, names) {
  return names.flatMap(name => {
    const { about, usage, entries } = describe(program, name);
    const text = [`## ${program} ${name}`, `\`\`\`text\n${usage}\n  ${about}\n\`\`\``];
    return entries.length > 0 ? [...text, table(HEAD, entries.map(row))] : text;
  });
}

/**
 * Returns a bold row for each command, and below it the rows of its own arguments.
 * @param {ReturnType<typeof describe>[]} described
 */
function commandRows(described) {
  /** @type {Map<string, string>} first command with each list of arguments */
  const seen = new Map();
  return described.flatMap(({ name, about, usage, entries }) => {
    const positionals = captures(usage.replace('[OPTIONS]', ''), /([<[]\S+)/g);
    const title = [`**${code(`cabloy ${name}`)}**`, ...positionals.map(code)].join(' ');
    const own = entries.filter(([, meaning]) => !USUAL_OUTPUT.test(meaning) && !USUAL_NAME.test(meaning));
    if (own.length === 0) return [[title, about]];

    const shape = JSON.stringify(own);
    const first = seen.get(shape);
    if (first) return [[title, `${about}. Arguments as for ${code(first)}`]];
    seen.set(shape, name);
    return [[title, about], ...own.map(row)];
  });
}

/**
 * Returns the rows of the options that several commands have.
 * @param {ReturnType<typeof describe>[]} described
 */
function sharedRows(described) {
  const { entries } = help(['cabloy', 'status']);
  const ofCluster = entries.filter(([name]) => SHARED.test(name));
  const output = entries.find(([, meaning]) => USUAL_OUTPUT.test(meaning));
  assert.ok(output, 'the help of --output has changed');
  const [option, meaning] = row(output);
  const users = described.filter(command => command.entries.some(([, it]) => it === output[1]));
  return [...ofCluster.map(row), [option, `${meaning}. For ${users.map(it => code(it.name)).join(', ')}`]];
}

/** Returns the commands that people run. Users configure the operator through its chart. */
export function commands() {
  const names = subcommands('cabloy').filter(name => !WITH_SECTION.includes(name));
  const described = names.map(name => describe('cabloy', name));
  return [
    '## Options of the commands that use a cluster',
    table(HEAD, sharedRows(described)),
    '## Commands and their arguments',
    '`NAME` is the name of a schedule, unless it has a row below its command.',
    table(['Command or argument', 'Meaning'], commandRows(described)),
    ...sections('cabloy', WITH_SECTION),
    ...sections('cabloy-agent', AGENT_TOOLS),
  ].join('\n\n');
}

/** Returns the commands of the agent that only the operator uses. */
export function agentCommands() {
  const names = subcommands('cabloy-agent').filter(name => !AGENT_TOOLS.includes(name));
  return sections('cabloy-agent', names).join('\n\n');
}
