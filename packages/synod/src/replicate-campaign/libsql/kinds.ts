/** A long run takes about as much CPU time as three others. So they get half of the time, and each other kind a quarter. */
const kindsByRemainder = ['transition', 'long', 'transition', 'url', 'long', 'url', 'transition', 'url'] as const

/** The kinds of run take turns, so that even a short campaign has all of them. */
export function kindOfRun(seed: number): (typeof kindsByRemainder)[number] | undefined {
  return kindsByRemainder[seed % kindsByRemainder.length]
}
