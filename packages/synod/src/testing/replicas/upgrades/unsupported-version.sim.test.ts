import { expect, test } from 'vitest'
import { expectedStop } from '../../../../test/fixtures/replicate/expected-stop.ts'
import { calm, expectAfterHealing, onlyV1, v0, v1 } from '../../../../test/fixtures/replicate/item-versions.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// A member stops if its code lacks a version that the log or a snapshot needs.
//
// `v0` keeps a list of its commands, and `v1` migrates that list to the field `migrated`. `v1` includes `v0` as its
// option `previous`, and `onlyV1` does not. `replicas.deploy(member, code)` kills a member and starts it with that
// code, by default the option `machine`. `upgrade()` deploys `machine` on all members, and waits for the switch.
//
// `calm` turns random faults off. `expectAfterHealing` starts every member that is down, and checks the version and the
// state of all members.

// Members take a snapshot every 40 entries. So the old code meets the switch in the log, or after 45 commands in a
// snapshot.
test.each([0, 45])('a member that is too old stops, and runs again with new code: %i commands', async (commands) => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.upgrade()
    for (let i = 0; i < commands; i++) await replicas.replica().propose(i)

    replicas.deploy('c', v0)
    expect(await expectedStop(replicas, 'c')).toMatchObject({
      code: 'incompatible',
      message: expect.stringContaining(
        'switched to version 1 of the state machine, but this code supports only version 0',
      ),
    })

    replicas.deploy('c')
    await expectAfterHealing(replicas, { version: 1, state: { migrated: [1] } })
  })
})

test('a member without `previous` stops at commands of the old version', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica('c').propose(1)

    replicas.deploy('c', onlyV1)
    expect(await expectedStop(replicas, 'c')).toMatchObject({ message: expect.stringContaining('as `previous`') })
  })
})

test('`previous` can be removed once a member has run past the switch', async () => {
  await simulateReplicas({ machine: v1, upgradeFrom: v0, ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.sleep(500)

    // c gets the new code, but is down when a, the last member, gets it and the cluster switches.
    for (const member of ['c', 'b']) replicas.deploy(member)
    await replicas.sleep(1500)
    replicas.crash('c')
    replicas.deploy('a')
    await replicas.sleep(3000)

    // a and b have applied the switch, so they can drop `previous`.
    for (const member of ['a', 'b']) replicas.deploy(member, onlyV1)
    // This also restarts c, which still has `previous` and catches up with the switch.
    await expectAfterHealing(replicas, { version: 1, state: { migrated: [1] } })

    // Now c can drop it too.
    await replicas.sleep(1000)
    replicas.deploy('c', onlyV1)
    await expectAfterHealing(replicas, { version: 1, state: { migrated: [1] } })
  })
})
