import type { Command } from 'commander'
import type { Explorable } from 'synod/internal/explorer'
import { table } from '../../terminal/output.ts'
import { addSettings, integerIn, type Setting } from '../../config/options.ts'
import { isFile } from '../simulate/protocol-file.ts'
import { userFileModel, boundNames, models } from './models.ts'

const exitCodesText = `Exit codes:
  0    no violation
  1    a property was violated
  2    invalid arguments or file
  3    out of memory, with no violation so far
  130  interrupted`

const examples: readonly string[] = [
  'raft --elections 1 --crashes 1     # every order of events',
  'raft --order random --walks 10000  # a sample of longer runs',
  'dolev-strong --rounds 1            # f rounds are not enough',
  'pbft --liars 2                     # two faulty replicas of four',
  './raft.ts --timeouts 3             # your own protocol',
  '--artefact synod-explore-pbft.json # replay a counterexample',
]

const modelsHint = `Run \`synod explore\` to list the models. Each has some of the following bounds,
which \`synod explore MODEL --help\` describes:`

/** The width of a help page, without the indentation. */
const listWidth = 78

/**
 * Completes the command `synod explore` with a flag for each bound, such as `--crashes`, and with its help text. A
 * bound limits the search, and each model has its own set of them (its `parameters`). What is added depends on `argv`:
 * - For a search, the flags of all models. A flag of the wrong model then gets a helpful error later, instead of being
 *   rejected as unknown.
 * - For the help of one model, only that model's flags, with their descriptions.
 * - For the general help, a short list of the flags' names.
 */
export function addModels(command: Command, argv: readonly string[]): void {
  // `argv` is `node synod explore …` or `node synod help explore …`.
  const [, , subcommand, ...words] = argv
  const wantsHelp = subcommand === 'help' || argv.includes('--help') || argv.includes('-h')
  if (!wantsHelp) return addAllBounds(command)

  // A user's protocol is named by its file, and `userFileModel` has the bounds that all such protocols share.
  const builtInModel = models.find(({ name }) => words.includes(name))
  const model = builtInModel ?? (words.some(isFile) ? userFileModel : undefined)
  if (model !== undefined) return addHelpForModel(command, model)

  const sections = [`${modelsHint}\n${boundsText(command)}`, exitCodesText, examplesText(examples)]
  command.addHelpText('after', `\n${sections.join('\n\n')}`)
}

/** Names the bounds of all models, in a few lines. */
function boundsText(command: Command): string {
  const flags = [...boundNames].toSorted().map((name) => `--${name}`)
  const lines = command.createHelp().boxWrap(flags.join(' '), listWidth)
  return lines.replaceAll(/^/gm, '  ')
}

function addAllBounds(command: Command): void {
  const settings = [...boundNames].map((bound) => {
    const withBound = [...models, userFileModel].filter(({ parameters }) =>
      parameters.some(({ name }) => name === bound),
    )
    // Shell completion shows this description.
    return boundSetting(bound, `Bound for ${withBound.map(({ name }) => name).join(', ')}`)
  })
  addSettings(command, settings)
}

function addHelpForModel(command: Command, { name, description, parameters }: Explorable): void {
  const settings = parameters.map((bound) =>
    boundSetting(
      bound.name,
      `${bound.description} (range: ${bound.least} to ${bound.most}, default: ${bound.fallback})`,
    ),
  )
  const modelExamples = examples.filter((example) => example.startsWith(`${name} `))

  addSettings(command.optionsGroup(`Bounds for ${name}:`), settings)
    .usage(`${name} [options]`)
    .description(`${description}.`)
    .addHelpText('after', `\n${exitCodesText}\n\n${examplesText([name, ...modelExamples])}`)
}

/** The flag for a bound. It accepts a wide range, because the model's own range is checked once the model is known. */
function boundSetting(name: string, description: string): Setting {
  return { flag: `--${name}`, argument: 'number', parse: integerIn(0, 9999), description, environment: false }
}

function examplesText(lines: readonly string[]): string {
  return ['Examples:', ...lines.map((line) => `  synod explore ${line}`)].join('\n')
}

/** Lists the models, one per line. */
export function modelListText(): string {
  const rows = [...models, userFileModel].map(({ name, description }) => [name, description])
  return `${table(rows)}\n\nRun \`synod explore MODEL\` to check one, and add --help to see its bounds.\n`
}
