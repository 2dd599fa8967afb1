import { type Argument, type Command, Help, type Option } from 'commander'
import { clientSettings } from '../../packages/server/src/cli/client-settings.ts'
import { addRegisteredProtocols } from '../../packages/server/src/study/program.ts'
import { createProgram } from '../../packages/server/src/cli/program.ts'
import { anchorOf } from '../links.ts'
import { etcdFlagsSection } from './etcd-flags.ts'
import { blocks, fenced, fromHelp, list, type Pages, table } from './markdown.ts'

const help = new Help()
const clientFlags: ReadonlySet<string | undefined> = new Set(clientSettings.map(({ flag }) => flag))

/** The pages that are generated from the command line's definition. */
export async function commandPages(): Promise<Pages> {
  const program = createProgram([], {}, () => undefined)
  for (const name of ['simulate', 'explore']) await addRegisteredProtocols(program, ['node', 'synod', name, '--help'])
  return new Map([
    ['commands.md', commandsPage(program)],
    ['configuration.md', configurationPage(subcommand(program, 'start'))],
  ])
}

function commandsPage(program: Command): string {
  const groups = [...Map.groupBy(subcommandsOf(program), (command) => command.helpGroup().replace(/:$/, ''))]
  const link = (command: Command): string => `[\`${command.name()}\`](#${anchorOf(pathOf(command))})`
  const shared = optionsOf(subcommand(program, 'put')).filter(({ long }) => clientFlags.has(long))

  return blocks(
    '# Commands',
    'This page has the same text as `synod COMMAND --help`. [Configuration](configuration.md) lists the flags of `synod start`.',
    list(groups.map(([heading, commands]) => `**${heading}:** ${commands.map(link).join(', ')}`)),
    fenced('text', notesOf(program)),
    '## Client options',
    'Commands that connect to a cluster accept these options.',
    list(shared.map(optionItem)),
    groups.flatMap(([heading, commands]) =>
      [`## ${heading}`].concat(commands.map((command) => commandSection(command, shared))),
    ),
  )
}

function commandSection(command: Command, shared: readonly Option[], level = '###'): string {
  const options = optionsOf(command)
  // A command that has all of the `shared` client options links to their list instead of repeating them.
  const inherited = new Set(
    shared.map((sharedOption) => options.find((option) => optionItem(option) === optionItem(sharedOption))),
  )
  const isClient = !inherited.has(undefined)
  const optionItems = options.filter((option) => !isClient || !inherited.has(option)).map(optionItem)
  if (isClient) optionItems.push('The [client options](#client-options)')

  const subcommands = subcommandsOf(command)
  return blocks(
    `${level} ${pathOf(command)}`,
    fromHelp(command.description()),
    subcommands.length > 0 ? '' : fenced('text', help.commandUsage(command)),
    pathOf(command) === 'synod start'
      ? '[Configuration](configuration.md) lists its options.'
      : list([...command.registeredArguments.flatMap(argumentItems), ...optionItems]),
    fenced('text', notesOf(command)),
    subcommands.map((child) => commandSection(child, shared, '####')),
  )
}

function argumentItems(argument: Argument): string[] {
  const description = help.argumentDescription(argument)
  return description === '' ? [] : [`\`${argument.name()}\`: ${fromHelp(description)}`]
}

function optionItem(option: Option): string {
  return `\`${option.flags}\`: ${fromHelp(help.optionDescription(option))}`
}

function configurationPage(start: Command): string {
  const groups = [...Map.groupBy(optionsOf(start), ({ helpGroupHeading }) => helpGroupHeading ?? 'Options')]
  return blocks(
    '# Configuration',
    'You can give each setting of `synod start` in three ways. A flag overrides an environment variable, which overrides the configuration file.',
    table(
      ['Source', 'Example'],
      [
        ['Flag', '`--election-timeout 2000`'],
        ['Environment variable', '`SYNOD_ELECTION_TIMEOUT=2000`'],
        ['Key in the YAML or JSON file that `--config-file` names', '`election-timeout: 2000`'],
      ],
    ),
    'A flag without a value takes `true` or `false` in the environment and in the file. An unknown key or `SYNOD_` variable is an error, so that a typing mistake cannot start a member with a default. `SYNOD_DEFAULT_DATA_DIR`, which the container image sets, applies only if none of the three names a data directory.',
    "[Sizing and tuning](../operate/sizing.md) explains how to choose values. [Replace etcd in place](../operate/replace-etcd-in-place.md) covers etcd's flags and variables.",
    groups.flatMap(([heading, options]) => [`## ${heading.replace(/:$/, '')}`].concat(options.map(settingSection))),
    etcdFlagsSection(),
  )
}

function settingSection({ long = '', flags, description, defaultValue, argChoices, envVar }: Option): string {
  // A default that depends on other settings is part of the description.
  const [, text = description, computed] = /^(.*?) \(default: (.*)\)$/.exec(description) ?? []
  const fixed = defaultValue === undefined ? (flags === long ? '`false`' : 'none') : `\`${String(defaultValue)}\``
  return blocks(
    `### \`${long}\``,
    fromHelp(text.replace(/\.?$/, '.')),
    list([
      `Default: ${computed === undefined ? fixed : fromHelp(computed)}`,
      ...(argChoices === undefined ? [] : [`Values: \`${argChoices.join('`, `')}\``]),
      `Flag: \`${flags}\``,
      ...(envVar === undefined ? [] : [`Environment variable: \`${envVar}\``]),
      ...(long === '--config-file' ? [] : [`Configuration file key: \`${long.slice('--'.length)}\``]),
    ]),
  )
}

function subcommand(parent: Command, name: string): Command {
  const found = parent.commands.find((command) => command.name() === name)
  if (found === undefined) throw new Error(`${pathOf(parent)} has no command ${name}`)
  return found
}

function subcommandsOf(parent: Command): Command[] {
  return help.visibleCommands(parent).filter((command) => command.name() !== 'help')
}

function optionsOf(command: Command): Option[] {
  return command.options.filter(({ hidden }) => !hidden)
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`
}

/** The text that `--help` prints below the lists, such as examples. */
function notesOf(command: Command): string {
  let text = ''
  command.configureOutput({ writeOut: (more) => (text += more) }).outputHelp()
  return text.replace(command.helpInformation(), '')
}
