import { expect, test } from 'vitest'
import { overlay, present } from '../../../src/core/index.ts'
import { recorderOf } from '../../../src/machine/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { expectedStop } from '../../fixtures/replicate/expected-stop.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { salesInDatabase, salesInTables, withoutFaults } from '../../fixtures/replicate/sales-deployment.ts'

// A run carries the change that its command has made to the row checksum, and every member checks its replay against
// that. Here the command stores a receipt that begins with "right", and a faulty storage replays it as "wrong".

type SalesMachine = ReturnType<typeof salesInDatabase>

const inTables = salesInTables('leader', () => 'right') as unknown as SalesMachine
const inDatabase = salesInDatabase('right')
const kinds = [
  { kind: 'collections', machine: inTables },
  { kind: 'a database', machine: inDatabase },
]

/** The simulation ends at a differing replay, unless its `fault` is cleared. */
interface Simulation {
  fault: string | undefined
}

/** Unless `keepsRuns` is set, the leader replays its own runs too, as it does after its draft was discarded. */
function withWrongReplay(machine: SalesMachine, simulation?: Simulation, keepsRuns = false): SalesMachine {
  const open: SalesMachine['open'] = (options) => {
    const storage = machine.open(options)
    const recorder = present(recorderOf(storage), 'the storage records writes')
    const replay: typeof recorder.replay = (writes, inputs) => {
      recorder.replay(writes.replace('right', 'wrong'), inputs)
      if (simulation !== undefined) queueMicrotask(() => (simulation.fault = undefined))
    }
    const openDraft = () => (keepsRuns ? recorder.openDraft() : overlay(recorder.openDraft(), { canKeepRun: false }))
    return Object.assign(storage, { writeRecorder: { ...recorder, replay, openDraft } })
  }
  return overlay(machine, { open })
}

test.each(kinds)('a member whose replay differs answers nothing, and stops, with $kind', async ({ machine }) => {
  await simulateReplicas({ ...withoutFaults, machine }, async (replicas) => {
    replicas.deploy('c', withWrongReplay(machine, replicas))
    await elect(replicas, 'a')
    const faulty = replicas.replica('c')
    await faulty.read()

    // The local reads end with an error once the member has stopped.
    const shown: unknown[] = []
    const watching = (async () => {
      for (;;) {
        shown.push(...(await faulty.queries.sales(undefined, { consistency: 'local' })))
        await replicas.sleep(1)
      }
    })().catch(String)

    const call = faulty.commands.sell({ item: 'tea' }).catch((error: unknown) => error)
    const stop = await expectedStop(replicas, 'c')
    await watching

    expect(stop).toMatchObject({ code: 'diverged', message: expect.stringContaining('commands run on the leader') })
    expect(await call).toMatchObject({ name: 'Unknown' })
    expect(shown).toEqual([])
    expect(await replicas.replica('b').queries.sales()).toEqual([expect.stringMatching(/^right/)])
    replicas.crash('c')
  })
})

test.each([
  { kind: 'collections', machine: inTables, members: ['a', 'b', 'c'], engine: 'raft' as const },
  { kind: 'a database', machine: inDatabase, members: ['a', 'b', 'c'], engine: 'multi-paxos' as const },
  { kind: 'collections', machine: inTables, members: ['a'], engine: 'raft' as const },
])('if all of $members replay alike, the command stays applied, with $kind', async ({ machine, members, engine }) => {
  await simulateReplicas({ ...withoutFaults, machine, members, engine }, async (replicas) => {
    for (const member of members) replicas.deploy(member, withWrongReplay(machine, replicas))

    const receipts = await Promise.all(members.map(async (at) => replicas.replica(at).commands.sell({ item: 'tea' })))

    const stored = await replicas.replica('a').queries.sales()
    expect(stored.toSorted()).toEqual(receipts.map((receipt) => receipt.replace('right', 'wrong')).toSorted())
  })
})

test('a leader that has kept other writes than its followers replay stops, and the command stays applied', async () => {
  await simulateReplicas({ ...withoutFaults, machine: inTables }, async (replicas) => {
    const keepsRuns = true
    for (const member of replicas.members) replicas.deploy(member, withWrongReplay(inTables, replicas, keepsRuns))
    await elect(replicas, 'a')

    await replicas.replica('a').commands.sell({ item: 'tea' })

    expect(await expectedStop(replicas, 'a')).toMatchObject({ code: 'diverged' })
    expect(await replicas.replica('b').queries.sales()).toEqual([expect.stringMatching(/^wrong/)])
    replicas.crash('a')
  })
})

test('a result stays withheld until its deadline while no majority can decide', async () => {
  await simulateReplicas({ ...withoutFaults, machine: inTables }, async (replicas) => {
    replicas.deploy('c', withWrongReplay(inTables, replicas))
    await elect(replicas, 'a')
    await replicas.replica('c').read()
    replicas.crash('b')

    const call = replicas.replica('c').commands.sell({ item: 'tea' })

    await expect(call).rejects.toMatchObject({
      name: 'Unknown',
      message: expect.stringContaining('a command has changed other rows here than on the leader'),
    })
    replicas.crash('c')
  })
})

test('a simulation fails if the replays differ from the command on all members alike', async () => {
  const run = simulateReplicas({ ...withoutFaults, machine: withWrongReplay(inTables) }, async (replicas) => {
    await replicas.replica('a').commands.sell({ item: 'tea' })
  })

  await expect(run).rejects.toThrow('have changed other rows than the command did')
})
