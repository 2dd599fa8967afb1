/** A long run takes about as much CPU time as four others. */
const kindsByRemainder = [
  'transition',
  'long',
  'streams',
  'url',
  'lost attempts',
  'scarce memory',
  'pipelines',
  'setups',
  'transition',
  'streams',
  'lost attempts',
  'url',
  'long',
  'streams',
  'pipelines',
  'lost attempts',
  'transition',
  'scarce memory',
  'url',
  'setups',
  'pipelines',
  'streams',
  'lost attempts',
] as const

/** The kinds of run take turns, so that even a short campaign has all of them. */
export function kindOfRun(seed: number): (typeof kindsByRemainder)[number] | undefined {
  return kindsByRemainder[seed % kindsByRemainder.length]
}
