import { expect, test } from 'vitest'
import { closeAll, incompatibleError, oneMember } from '../../../../test/fixtures/replicate/appended-migration.ts'
import { expectedStop } from '../../../../test/fixtures/replicate/expected-stop.ts'
import { collections, table, type StorageMachine } from '../../../machine/index.ts'
import { versioned } from '../../../machine/plain/versioned.ts'
import { simulateReplicas } from '../simulate-replicas.ts'

// Only a SQLite machine has a list of migrations. Any other machine needs the option `previous`, its old code, to read
// and convert an earlier state. `replicas.deploy(member, code)` kills a member and starts it with that code.

/** Makes a machine that counts its commands, and returns the count. */
type CounterAtVersion = (version: number) => StorageMachine<unknown, number, number>

const collectionsCounter: CounterAtVersion = (version) =>
  collections(
    { t: table<number, number>() },
    ({ t }) => {
      // Add one row for each command.
      t.set(t.size, 0)
      return t.size
    },
    { version },
  )

const versionedCounter: CounterAtVersion = (version) =>
  versioned({ version, initial: () => 0, apply: (count: number) => count + 1 })

test.each<[string, CounterAtVersion]>([
  ['collections', collectionsCounter],
  ['versioned', versionedCounter],
])('a new version of a `%s` machine stops without `previous`, and leaves the state intact', async (_, counterAt) => {
  // The member starts with the code in `upgradeFrom`.
  const options = { ...oneMember, machine: counterAt(1), upgradeFrom: counterAt(1) }

  await simulateReplicas(options, async (replicas) => {
    await replicas.replica().propose(0)
    await closeAll(replicas)

    // Version 2 has no `previous`, so it cannot read what version 1 has written.
    replicas.deploy('a', counterAt(2))
    const reason = await expectedStop(replicas, 'a')
    expect(reason).toMatchObject(incompatibleError(/snapshot or commands of version 1.*`previous`/))

    // Back at version 1, the counter still includes the first command.
    replicas.deploy('a', options.machine)
    expect(await replicas.replica().propose(0)).toBe(2)
  })
})
