import type { Chosen, Explorable } from '../../explorer/index.ts'

/** A row of a model's table in verify/state-counts.md: the size of one search by the model checker. */
export interface PublishedCount {
  /** The search's bounds as command-line flags, such as `--servers 3 --terms 2`. */
  readonly bounds: string
  /** The value of every bound, by name. A bound without a flag has its default. */
  readonly chosen: Chosen
  readonly states: number
  readonly transitions: number
  /** The depth of the breadth-first search. */
  readonly levels: number
}

/**
 * Parses a model's table from the text of verify/state-counts.md, so that tests can compare it with a real search. The
 * table is in the code block that has the model's command. Each row has flags and three counts, such as
 * `--servers 3 --terms 2   1200   4500   17`.
 */
export function publishedCounts(page: string, { name: model, parameters }: Explorable): readonly PublishedCount[] {
  const defaults = parameters.map(({ name, fallback }) => [name, fallback] as const)

  // The table reaches from the model's command to the end of the code block.
  const fromCommand = page.slice(page.indexOf(`synod explore ${model} `))
  const [table = ''] = fromCommand.split('\n```')
  const flagsAndThreeCounts = /^(--.+?) +(\d+) +(\d+) +(\d+)$/gm
  const rows = [...table.matchAll(flagsAndThreeCounts)]

  return rows.map(([, bounds = '', states, transitions, levels]) => {
    const flags = [...bounds.matchAll(/--(\S+) (\d+)/g)]
    const given = flags.map(([, name = '', value]) => [name, Number(value)] as const)
    const chosen = Object.fromEntries([...defaults, ...given])
    return { bounds, chosen, states: Number(states), transitions: Number(transitions), levels: Number(levels) }
  })
}
