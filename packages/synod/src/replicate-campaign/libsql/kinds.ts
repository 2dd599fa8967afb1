/** A long run takes about as much CPU time as four others. */
const kindsByRemainder = [
  'transition',
  'long',
  'transition',
  'url',
  'lost attempts',
  'url',
  'pipelines',
  'url',
  'lost attempts',
  'url',
  'pipelines',
  'setups',
  'long',
] as const

/** The kinds of run take turns, so that even a short campaign has all of them. */
export function kindOfRun(seed: number): (typeof kindsByRemainder)[number] | undefined {
  return kindsByRemainder[seed % kindsByRemainder.length]
}
