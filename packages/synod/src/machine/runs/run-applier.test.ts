import { expect, test } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { present } from '../../core/index.ts'
import { collections } from '../collections/collections.ts'
import { table } from '../collections/table.ts'
import type { Guard } from '../contract/guard.ts'
import { newestLevel, usualCommandRules } from '../log/levels.ts'
import type { CommandOperation, Operation, RunOperation } from '../log/operations.ts'

const tables = collections({ rows: table<string, number>() }, ({ rows }, name: string) => {
  if (name === 'refused') throw new Error('refused')
  rows.set(name, 1)
})

/** Returns a machine in which member `a` has the session 1. `outcomeOf` is its guard's decision. */
function start(outcomeOf: Guard['outcomeOf'] = (_, attempt) => attempt()) {
  const idle = { hasStopped: false, isWaiting: false, isRejected: () => false }
  const machine = standaloneMachine(tables, {
    guard: { ...idle, outcomeOf, whenDecided() {}, applied() {}, snapshotAt() {} },
  })
  let index = 0

  const apply = (operation: Operation): void => machine.apply(++index, entryAt(newestLevel, operation), undefined)
  const runOf = (command: CommandOperation): RunOperation => {
    let run: RunOperation | undefined
    const maker = {
      inFlight: [],
      time: 1,
      rules: usualCommandRules,
      nextSeed: () => 'seed',
      nextStamp: () => 2 ** 52 + index,
    }
    machine.speculate(maker, (speculation) => (run = speculation.runCall(command)))
    return present(run, 'the command has run')
  }

  apply({ type: 'raise', level: newestLevel })
  apply({ type: 'upgrade', version: 1, time: 0, kind: 'collections' })
  apply({ type: 'open', member: 'a', opening: 1 })
  return { machine, apply, runOf }
}

test('a key repeats the rejection of a run without a vote', () => {
  const errorsToVoteOn: unknown[] = []
  const { apply, runOf } = start((_, attempt) => void errorsToVoteOn.push(attempt()))
  const key = { name: 'order', fingerprint: 1, time: 1, retention: 1000 }
  const command = commandWith({ text: '"refused"', isStrict: true, time: 1, key })
  apply(runOf(command))

  apply({ type: 'repeat', command: { ...command, sequence: 2 } })

  expect(errorsToVoteOn).toEqual([undefined, undefined])
})

test('a run that the other members have rejected leaves nothing in the state or in the draft of its maker', () => {
  const { machine, apply, runOf } = start((_, attempt) => attempt() ?? { type: 'thrown', name: 'Error', message: 'no' })
  const run = runOf(commandWith({ text: '"tea"' }))

  apply(run)

  expect(machine.state.storage.state).toMatchObject({ rows: { size: 0 } })
  expect(machine.state.speculation.canKeep(run)).toBe(false)
})

test('a release that names the stamp of a lost run leaves the write lock with its holder', () => {
  const { machine, apply, runOf } = start()
  const run = runOf(commandWith({ text: '"tea"' }))
  const release = { type: 'unlock', member: 'a', id: 7, stamp: run.stamp } as const
  apply({ type: 'lock', member: 'a', id: 7, limit: 0, silence: 0 })

  apply(release)
  expect(machine.state.writeLock.holder?.member).toBe('a')

  apply(run)
  apply(release)
  expect(machine.state.writeLock.holder).toBeUndefined()
})

test.each([
  { source: 'snapshot', members: ['b', 'a'] },
  { source: 'backup', members: [] },
] as const)('a $source has the members $members in the queue for the write lock', ({ source, members }) => {
  const { machine, apply } = start()
  for (const member of ['b', 'a']) apply({ type: 'lock', member, id: 7, limit: 5000, silence: 0 })
  const copy = standaloneMachine(tables)

  const chunks = machine[source]()
  const sink = copy.install()
  for (let chunk = chunks.next(); chunk !== undefined; chunk = chunks.next()) sink.write(chunk)
  sink.finish()

  expect(copy.state.writeLock.queue.map(({ member }) => member)).toEqual(members)
})
