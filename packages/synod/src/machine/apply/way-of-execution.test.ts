import { expect, test } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import type { SnapshotSource } from '../../core/index.ts'
import { collections, table, type MachineContext, type Operation, type ReplicatedMachine } from '../index.ts'
import { newestLevel } from '../log/levels.ts'

const counter = collections(
  { counts: table<string, number>() },
  {
    commands: {
      count({ counts }, _input: undefined, context) {
        counts.set('all', counts.size + 1)
        context.schedule('again', 0, ['count'])
        return 'counted'
      },
    },
  },
)

const firstCall = commandWith({ text: '["count"]', isStrict: true, time: 1 })
const secondCall = { ...firstCall, sequence: 2 }
const toLeader: Operation = { type: 'setExecution', execution: 'leader', version: 1 }

/** A machine on which one command has run, and has set a timer that is due. */
class Log {
  readonly machine = standaloneMachine(counter)
  index = 0

  constructor() {
    this.append({ type: 'raise', level: newestLevel })
    this.append({ type: 'upgrade', version: 1, time: 0, kind: 'collections' })
    this.append({ type: 'open', member: 'a', opening: 1 })
    this.append(firstCall)
  }

  /** Returns the operation's outcome or failure. */
  append(operation: Operation): unknown {
    let response: unknown
    const respond = (given: unknown): void => void (response = given)
    const context: MachineContext = { applied: respond, failed: respond, readable() {} }

    this.index++
    this.machine.apply(this.index, entryAt(newestLevel, operation), [context])
    return response
  }
}

function machineFrom(source: SnapshotSource): ReplicatedMachine {
  const machine = standaloneMachine(counter)
  const sink = machine.install()
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
  sink.finish()
  return machine
}

test.each<Operation>([
  secondCall,
  { type: 'fire', time: 5, isAmongDialects: false },
  { type: 'fireInVersion', version: 1, time: 5, isAmongDialects: false },
])('the operation $type runs a command only while commands run on every member', (operation) => {
  const log = new Log()

  log.append(toLeader)
  expect(log.append(operation)).toMatchObject({ name: 'Rejected' })
  expect(log.machine.state.commands).toBe(1)

  log.append({ ...toLeader, execution: 'all' })
  log.append(operation)
  expect(log.machine.state.commands).toBe(2)
})

test('a call that ran on every member keeps its outcome for a retry after the switch', () => {
  const log = new Log()
  log.append(toLeader)

  expect(log.append(firstCall)).toMatchObject({ answer: 'counted' })
})

test('a switch that was proposed for another version does nothing', () => {
  const log = new Log()
  log.append(toLeader)

  log.append({ type: 'setExecution', execution: 'all', version: 0 })

  expect(log.machine.state.execution).toBe('leader')
})

test('the log up to the switch is obsolete, also for a member that starts from a later state', () => {
  const log = new Log()
  log.append(toLeader)
  const switchIndex = log.index
  log.append(toLeader)

  const restarted = machineFrom(log.machine.snapshot())

  expect(log.machine.obsoleteThrough).toBe(switchIndex)
  expect(restarted.obsoleteThrough).toBe(switchIndex)
})

test('a cluster that starts from a backup chooses its own way of execution', () => {
  const log = new Log()
  log.append(toLeader)

  const restored = machineFrom(log.machine.backup())

  expect(restored.state.execution).toBe('all')
})
