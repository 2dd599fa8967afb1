import { expect, test } from 'vitest'
import { batchOf, AdderLog } from '../../../../test/fixtures/replicate/signed-batch-log.ts'
import { missingOutcome } from '../../../machine/index.ts'
import { systemLimits } from '../../../machine/system/limits.ts'

// Under PBFT, a client signs its commands in batches. The machine keeps a table with a record of outcomes for each
// client. These tests check that a batch is still applied at most once when that table reaches its limits.
//
// `batchOf(amounts)` signs a batch with one command for each amount. Unless its second argument says otherwise, it is
// the same client's batch with the `sequence` number 1. `log.decide` applies batches to a machine that adds the amounts
// to its `sum`. `missingOutcome` stands for an outcome that the table no longer has.

test('the batch of an evicted client has no outcome, and is not applied again', () => {
  const log = new AdderLog({ limits: { ...systemLimits, clients: 1 } })
  const batch = batchOf([1])
  log.decide(batch)

  // Ten other clients push the first one out of the table. `since` is how many commands the cluster had applied, as far
  // as the client knew. Each of these knows of all commands before its own.
  for (let other = 1; other <= 10; other++) log.decide(batchOf([0], { id: `other-${other}`, since: other }))
  log.decide(batch)
  expect(log.outcomesOf(batch)).toEqual([missingOutcome])

  // The client's next batch gets it a new record. Even then, the old batch is not applied again, so the sum is 1 + 10.
  log.decide(batchOf([10], { sequence: 2, since: log.machine.state.commands }))
  log.decide(batch)
  expect(log.sum).toBe(11)
})

test('a full table keeps no outcomes, but still applies each batch once', () => {
  // `clientsLength` limits the total length of the outcomes in the table.
  const log = new AdderLog({ limits: { ...systemLimits, clientsLength: 0 } })
  const batch = batchOf([1])

  log.decide(batch, batch)

  expect(log.sum).toBe(1)
  expect(log.outcomesOf(batch)).toEqual([missingOutcome])
})
