import { expect, test } from 'vitest'
import { connectionQuotas } from './connection-quotas.ts'
import { silent } from '../../test/fixtures/one-node.ts'

// Goal: a member keeps enough file descriptors for itself, however many clients connect. Method: the computed quotas
// for a range of open file limits.

/** The open file limit of a system that does not report one. */
const unknownLimit = 0

/** The limit on client connections for this `--max-client-connections` and open file limit, with any warnings. */
function clientLimit(wanted: number | undefined, fileLimit: number): { max: number; warnings: string[] } {
  const warnings: string[] = []
  const log = { ...silent, warn: (text: string) => void warnings.push(text) }
  return { max: connectionQuotas(wanted, fileLimit, log).clients.max, warnings }
}

// "Pitfall own" marks a past bug of Synod itself.
test('pitfall own: client and metrics connections leave a member its reserved descriptors', () => {
  for (const limit of [64, 150, 256, 1024, 65_536, 1_048_576]) {
    const { clients, metrics } = connectionQuotas(undefined, limit, silent)

    // Whatever the quotas are, the member needs 96 descriptors for its files and peers, or a third of a small limit.
    const leftForMember = limit - clients.max - metrics.max
    expect(leftForMember, String(limit)).toBeGreaterThanOrEqual(Math.min(96, Math.floor(limit / 3)))
    expect(clients.max).toBeGreaterThan(0)
  }
})

test('the setting lowers or raises the quota, within the open file limit', () => {
  expect(clientLimit(undefined, 1_048_576)).toEqual({ max: 16_384, warnings: [] })
  expect(clientLimit(100_000, 1_048_576)).toEqual({ max: 100_000, warnings: [] })
  expect(clientLimit(10, 1024)).toEqual({ max: 10, warnings: [] })
  // Clients cannot use 192 of the 1,024 descriptors, which are reserved for the member and its metrics ports.
  expect(clientLimit(2000, 1024)).toEqual({ max: 832, warnings: [expect.stringContaining('ulimit -n')] })
})

test('without a known open file limit, a default applies and the setting is not capped', () => {
  expect(clientLimit(undefined, unknownLimit)).toEqual({ max: 4096, warnings: [] })
  expect(clientLimit(20_000, unknownLimit)).toEqual({ max: 20_000, warnings: [] })
})
