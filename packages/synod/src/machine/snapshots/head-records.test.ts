import { expect, test } from 'vitest'
import { commandWith } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { spiedMachine, StorageLog } from '../../../test/fixtures/replicate/storage-log.ts'
import type { CommandContext, StorageFiles } from '../index.ts'

// A storage with its own files also keeps Synod's own state, as _records_: texts by key. There are three kinds:
//
// - `results:SESSION:SEQUENCE` holds results of commands. A _session_ covers the commands that one member proposes
//   until it restarts, and the sequence numbers count them.
// - `effect:ID` holds an _effect_: outside work that a command has asked for, and that is not `performed` yet.
// - `head` holds the rest.
//
// Goal: a save writes only the records that have changed, and a restart reads them back. Method: `StorageLog` applies
// operations to one machine. It begins by opening session 1, and `upgrade(1)` starts the machine at version 1.

/**
 * A machine whose files keep only Synod's `records`. The result of each command is the command itself, and so is its
 * one effect. Each save appends its changes, other than to `head`, to `saves`.
 */
function withRecords(records: Map<string, string>, saves: Record<string, unknown>[] = []): StorageLog {
  const machine = spiedMachine([])
  const files: StorageFiles = {
    saved: () => (records.size === 0 ? undefined : { index: 0, records }),
    save(_, changes) {
      saves.push(Object.fromEntries([...changes].filter(([key]) => key !== 'head')))
      for (const [key, value] of changes) {
        if (value === undefined) records.delete(key)
        else records.set(key, value)
      }
    },
    sync: () => undefined,
  }
  const apply = (command: unknown, { effect }: CommandContext<unknown>): unknown => {
    effect(command)
    return command
  }
  return new StorageLog({ ...machine, open: (options) => ({ ...machine.open(options), files, apply }) })
}

/**
 * Applies the command `c<sequence>` in session 1. `lowest` is the oldest command whose result the proposer still waits
 * for, so earlier results may be deleted.
 */
function propose(log: StorageLog, { sequence, lowest }: { sequence: number; lowest: number }): void {
  log.apply(commandWith({ sequence, lowest, text: `"c${sequence}"`, time: 0 }))
}

/** Saves the storage. The log index of the save does not matter to these files. */
function save(log: StorageLog): void {
  log.machine.stored?.save(0)
}

test('a save writes each result and effect once, and deletes it once', () => {
  const saves: Record<string, unknown>[] = []
  const log = withRecords(new Map(), saves).upgrade(1)

  propose(log, { sequence: 1, lowest: 1 })
  save(log)

  // An effect that is performed before its first save is never written.
  propose(log, { sequence: 2, lowest: 1 })
  log.apply({ type: 'performed', effect: 2 })
  save(log)

  // Nothing has changed.
  save(log)

  // The saved effect is performed. Then member a restarts and opens a new session, which makes the old results
  // obsolete.
  log.apply({ type: 'performed', effect: 1 })
  log.apply({ type: 'open', member: 'a', opening: 1 })
  save(log)

  // One line per save. A record of results lists `[sequence, outcome]` pairs. Undefined deletes a record.
  expect(saves).toStrictEqual([
    { 'results:1:1': '[[1,{"type":"answer","answer":"c1"}]]', 'effect:1': '"c1"' },
    { 'results:1:2': '[[2,{"type":"answer","answer":"c2"}]]' },
    {},
    { 'effect:1': undefined, 'results:1:1': undefined, 'results:1:2': undefined },
  ])
})

test('a restart finds the saved results and effects, and deletes them when they are obsolete', () => {
  const records = new Map<string, string>()
  const log = withRecords(records).upgrade(1)
  for (let sequence = 1; sequence <= 12; sequence++) {
    // The member waits for its last five commands, and every third one is followed by a save.
    propose(log, { sequence, lowest: Math.max(1, sequence - 4) })
    if (sequence % 3 === 0) save(log)
  }

  // A storage may return its records in any order.
  const reversed = new Map([...records].toReversed())
  const restarted = withRecords(reversed)

  // `sessions.write()` lists the sessions with their results.
  expect(restarted.machine.state.sessions.write()[0]).toEqual(log.machine.state.sessions.write()[0])
  expect([...restarted.machine.state.effects]).toEqual([...log.machine.state.effects])

  // Once all those effects are performed and no result is awaited, only the newest command's records remain.
  for (let effect = 1; effect <= 12; effect++) restarted.apply({ type: 'performed', effect })
  propose(restarted, { sequence: 13, lowest: 13 })
  save(restarted)
  expect([...reversed.keys()].toSorted()).toEqual(['effect:13', 'head', 'results:1:13'])
})

// Each row replaces or adds one record.
test.each([
  { why: 'an incomplete head', key: 'head', value: '{"v":2}' },
  { why: 'an effect without a number', key: 'effect:x', value: '1' },
  { why: 'results of an unknown session', key: 'results:9:1', value: '[]' },
  { why: 'a result that is not a pair', key: 'results:1:1', value: '[1]' },
  { why: 'an object as a sequence number', key: 'results:1:1', value: '[[{"toString":1}]]' },
  { why: 'a number as an outcome', key: 'results:1:1', value: '[[1,2]]' },
])('the start fails if the records have $why', ({ key, value }) => {
  const records = new Map<string, string>()
  save(withRecords(records).upgrade(1))

  records.set(key, value)

  expect(() => withRecords(records)).toThrow(expect.objectContaining({ code: 'corrupt' }))
})
