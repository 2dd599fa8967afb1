import { expect, test } from 'vitest'
import { afterRepairOfD, loseRecords, shortWindow } from '../../../test/fixtures/pbft/lost-records.ts'
import { inFlight, pbftWorld, requestOf, tell } from '../../../test/fixtures/pbft/pbft-world.ts'
import { signedPrePrepare } from '../../../test/fixtures/pbft/pbft-steps.ts'

// A replica that has lost its records "repairs" itself: it follows the others, and does not vote until no forgotten
// vote can matter. A restart neither ends nor repeats that. `loseRecords` restarts a replica as if its journal was
// damaged. `afterRepairOfD` does that to d, and decides requests until its repair is over. The options `shortWindow`
// keep that number of requests small.
//
// `pbftWorld` creates a replica for each letter, of which a is the first primary. `tell(world, from, to, ...messages)`
// hands messages straight to a replica. `requestOf(world, member, text)` signs a member's request.

test('a restart does not end a repair', () => {
  const world = pbftWorld('abcd', shortWindow)
  loseRecords(world, 'd')

  world.crash('d')
  world.start('d')

  // The primary orders a request. If the restart had ended the repair, d would vote for it with a prepare.
  const x = requestOf(world, 'b', 'x')
  tell(world, 'a', 'd', x, signedPrePrepare(world, { by: 'a', view: 0, sequence: 1 }, x))

  expect(world.node('d').status.repairing).toBe(true)
  expect(inFlight(world, 'prepare')).toEqual([])
})

test('a restart does not resume a finished repair', () => {
  const world = afterRepairOfD()

  world.crash('d')
  world.start('d')

  // The repair took six requests, and ended with a request for view 1, which the status calls the term.
  expect(world.node('d').status).toMatchObject({ repairing: false, decided: 6, term: 1 })
})
