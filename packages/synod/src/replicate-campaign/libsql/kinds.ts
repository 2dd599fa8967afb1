/** A long run takes about as much CPU time as three others. So the long runs get half of the time. */
const kindsByRemainder = ['transition', 'long', 'transition', 'url', 'long', 'url', 'pipelines', 'url'] as const

/** The kinds of run take turns, so that even a short campaign has all of them. */
export function kindOfRun(seed: number): (typeof kindsByRemainder)[number] | undefined {
  return kindsByRemainder[seed % kindsByRemainder.length]
}
