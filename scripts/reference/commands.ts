import { type Argument, type Command, Help, type Option } from 'commander'
import { clientSettings } from '../../packages/server/src/cli/client-settings.ts'
import { addRegisteredProtocols } from '../../packages/server/src/study/program.ts'
import { createProgram } from '../../packages/server/src/cli/program.ts'
import { anchorOf } from '../links.ts'
import { etcdFlagsSection } from './etcd-flags.ts'
import { blocks, fenced, fromHelp, list, type Pages, table } from './markdown.ts'

const help = new Help()
const clientFlags: ReadonlySet<string | undefined> = new Set(clientSettings.map(({ flag }) => flag))

/** Options that many commands have. The page lists them once, and these commands link to the list. */
interface SharedOptions {
  readonly title: string
  readonly introduction: string
  readonly items: readonly string[]
}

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
  const shared = sharedOptionsOf(program)

  return blocks(
    '# Commands',
    'This page has the same text as `synod COMMAND --help`. [Configuration](configuration.md) lists the flags of `synod start`.',
    list(groups.map(([heading, commands]) => `**${heading}:** ${commands.map(link).join(', ')}`)),
    fenced('text', notesOf(program)),
    shared.flatMap(({ title, introduction, items }) => [`## ${title}`, introduction, list(items)]),
    groups.flatMap(([heading, commands]) =>
      [`## ${heading}`].concat(commands.map((command) => commandSection(command, shared))),
    ),
  )
}

function sharedOptionsOf(program: Command): SharedOptions[] {
  const clientOptions = optionsOf(subcommand(program, 'put')).filter(({ long }) => clientFlags.has(long))
  // `finalize` has no options of its own.
  const replicateOptions = optionsOf(subcommand(subcommand(program, 'replicate'), 'finalize'))

  return [
    {
      title: 'Client options',
      introduction: 'Commands that connect to a cluster accept these options.',
      items: clientOptions.map(optionItem),
    },
    {
      title: 'Replicate options',
      introduction: 'The subcommands of `synod replicate` that connect to a member accept these options instead.',
      items: replicateOptions.map(optionItem),
    },
  ]
}

/** Lists a command's options. If it has all options of a shared list, one link replaces them. */
function optionItemsOf(command: Command, shared: readonly SharedOptions[]): string[] {
  const items = optionsOf(command).map(optionItem)
  const inherited = shared.find((options) => options.items.every((item) => items.includes(item)))
  if (inherited === undefined) return items

  const ownItems = items.filter((item) => !inherited.items.includes(item))
  return [...ownItems, `The [${inherited.title.toLowerCase()}](#${anchorOf(inherited.title)})`]
}

function commandSection(command: Command, shared: readonly SharedOptions[], level = '###'): string {
  const optionItems = optionItemsOf(command, shared)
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
