import { integerIn } from '../../config/options.ts'
import type { Setting } from '../../config/options.ts'

/** The flags of `synod explore`: its own, and those of the models. */
export interface ExploreOptions {
  readonly order?: 'breadth' | 'depth' | 'random'
  readonly maxStates?: number
  readonly seed?: number
  readonly walks?: number
  readonly all?: boolean
  readonly sleepSets?: boolean
  readonly artefact?: string
  readonly protocol?: string
  /** JSON text. */
  readonly inputList?: string
  readonly json?: boolean
  /** The bounds of the model, such as `--crashes`. */
  readonly [parameter: string]: unknown
}

const integerMax = 2 ** 31 - 1

/**
 * The flags that all models have in common. `help.ts` adds the flags for each model's own bounds. Unlike the settings
 * of other commands, none of these is read from an environment variable (`environment: false`, at the end).
 */
export const exploreSettings: readonly Setting[] = [
  {
    flag: '--order',
    argument: 'order',
    choices: ['breadth', 'depth', 'random'],
    description:
      'Search order. Breadth first finds the shortest counterexample; random samples paths (default: breadth)',
  },
  {
    flag: '--max-states',
    argument: 'count',
    parse: integerIn(1, integerMax),
    description: 'Stop after about this many states (default: no limit, or 1000000 for a file)',
  },
  {
    flag: '--seed',
    argument: 'number',
    parse: integerIn(0, integerMax),
    description: 'Seed for the fingerprint hash, or for random walks',
  },
  {
    flag: '--walks',
    argument: 'count',
    parse: integerIn(1, integerMax),
    description: 'Number of walks for --order random (default: 1000)',
  },
  { flag: '--all', description: 'Continue the search after a violation' },
  {
    flag: '--sleep-sets',
    description: 'Skip equivalent orders of independent events. Searches depth first; not all models support it',
  },
  {
    flag: '--artefact',
    argument: 'file',
    description:
      'Where to save a counterexample (default: ./synod-explore-<model>.json). Without a model, the file to replay',
  },
  {
    flag: '--input-list',
    argument: 'json',
    description: 'Inputs to try on your own protocol, as a JSON array (default: generated)',
  },
  { flag: '--protocol', argument: 'file', description: 'Module of your own protocol, to replay its --artefact' },
  { flag: '--json', description: 'Print the result as one JSON object' },
].map((setting) => Object.assign({ environment: false }, setting))
