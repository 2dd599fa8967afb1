import { expect, test } from 'vitest'
import { canUse } from '../../../scripts/programs.ts'
import { testSeed } from '../../../scripts/seed.ts'
import { dumpStyles } from './dumps.ts'
import { roundTrip } from './round-trip.ts'

// Goal: an imported database has the rows, searches and counters of its original. Method: see ../README.md.

test.runIf(canUse('sqlite3'))('generated databases survive each kind of import', { timeout: 600_000 }, async () => {
  const seeds = dumpStyles.map((_, at) => testSeed() + at)

  for (const seed of seeds) {
    const failure = await roundTrip(seed)
    expect(failure, `repeat: npm run differential -- --seed ${seed}`).toBeUndefined()
  }
})
