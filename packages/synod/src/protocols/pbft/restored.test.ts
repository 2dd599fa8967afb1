import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { pbftWorld, propose } from '../../../test/fixtures/pbft/pbft-world.ts'
import { requestNextView } from '../../../test/fixtures/pbft/pbft-steps.ts'
import { restoredHead } from './restored.ts'
import { decidedOf, initialState } from './state.ts'

// Goal: a cluster that starts from restored state orders requests, changes views and agrees on checkpoints as usual.
// Method: four replicas whose first journal record comes from a restore. `restoredHead` builds that record, which looks
// as if the replicas had agreed on the snapshot.
//
// a is the first primary. Messages stay in flight until `deliverAll` delivers those that match its filter. A checkpoint
// is due at every second sequence number, and is "stable" once a quorum has voted for it.

test('restored replicas agree on later requests, even with a view change before the first checkpoint', () => {
  const world = pbftWorld('abcd', { checkpointInterval: 2, window: 8 })
  const snapshot = { index: 1, term: 0, membership: simpleMembership(world.ids), digest: 'f'.repeat(64) }
  // Start each replica afresh, with only that record.
  for (const id of world.ids)
    world.ask(id, (pbft) => {
      pbft.state = initialState([])
      pbft.restore(restoredHead(snapshot))
      pbft.start()
    })
  expect(world.node('a').status).toMatchObject({ snapshot, compacted: 1, decided: 1 })

  // The snapshot stands for sequence number 1, so the first request gets number 2.
  const decided = (): readonly number[] => world.ids.map((id) => decidedOf(world.node(id).state))
  propose(world, 'b', 'x')
  world.deliverAll(({ message }) => message.type !== 'checkpoint')
  expect(decided()).toEqual([2, 2, 2, 2])

  // The view changes while the restored state is still the only stable checkpoint.
  requestNextView(world, 'b', 'c', 'd')
  world.deliverAll()
  expect(world.ids.map((id) => world.node(id).status.leader)).toEqual(['b', 'b', 'b', 'b'])

  // The new view reaches a stable checkpoint of its own.
  for (const text of ['y', 'z']) {
    propose(world, 'c', text)
    world.deliverAll()
  }
  expect(decided()).toEqual([4, 4, 4, 4])
  expect(world.node('d').state.stable.sequence).toBe(4)

  // No replica has asked for a further view.
  for (const id of world.ids) expect(world.node(id).state).toMatchObject({ view: 1, changing: undefined })
})
