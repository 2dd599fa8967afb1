import { createReadStream, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { bytesOf } from '../../../test/fixtures/replicate/table-storage.ts'
import type { SnapshotSource } from '../../core/index.ts'
import { collections, newestLevel, table, type CommandContext, type Operation } from '../../machine/index.ts'
import { saveBackup, writeBackup, writeUnverified } from './backup-file.ts'

// Goal: a backup that a restore would refuse neither succeeds nor replaces the previous file.
// Method: edit the state before it is written, as damage in a member's memory would. The file's own checksum is right.

type Edit = (state: string) => string

/** The backup of a machine with enough rows and timers for many chunks and pages. */
const intactState = ((): string => {
  const machine = standaloneMachine(
    collections({ rows: table<number, string>() }, ({ rows }, _command, { schedule, emit }: CommandContext) => {
      for (let key = 0; key < 3000; key++) {
        rows.set(key, `row ${key} `.repeat(20))
        schedule(`timer ${key}`, key, 'x'.repeat(500))
        emit('x'.repeat(500))
      }
    }),
  )
  const operations: Operation[] = [
    { type: 'raise', level: newestLevel },
    { type: 'upgrade', version: 1, time: 0, kind: 'collections' },
    { type: 'open', member: 'a', opening: 1 },
    commandWith({ text: '0', time: 1, isStrict: true }),
  ]
  for (const [at, operation] of operations.entries()) machine.apply(at + 1, entryAt(newestLevel, operation), undefined)
  return Buffer.from(bytesOf(machine.backup())).toString('latin1')
})()

function sourceOf(state: string): SnapshotSource {
  let rest = Buffer.from(state, 'latin1')
  return {
    next() {
      const chunk = rest.subarray(0, 100_000)
      rest = rest.subarray(chunk.length)
      return chunk.length === 0 ? undefined : chunk
    },
    close() {},
  }
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'synod-verified-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

async function write(file: string, state: string): Promise<void> {
  await writeBackup(file, async () => sourceOf(state))
}

/** Saves a backup that a member of another release has written and sent. */
async function receive(file: string, state: string): Promise<void> {
  const sent = join(temporaryDirectory(), 'sent')
  await writeUnverified(sent, () => sourceOf(state))
  await saveBackup(file, createReadStream(sent), new AbortController().signal)
}

const damages: [string, Edit, string][] = [
  ['a changed row', (state) => state.replace('row 2999', 'row 2990'), 'table rows has the wrong checksum'],
  ['a row too many', (state) => `${state}3000\t0\n`, 'too many rows'],
  ['a missing row', (state) => state.slice(0, state.lastIndexOf('2999\t')), 'incomplete'],
  ['an invalid page of timers', (state) => state.replace('"timer 2999"', '\ntimer 2999"'), 'cannot read the page'],
]

describe.each([
  ['written', write],
  ['received', receive],
])('a backup that is %s', (_way, save) => {
  test.each(damages)('with %s fails, and leaves the previous file', async (_damage, edit, message) => {
    const directory = temporaryDirectory()
    const file = join(directory, 'backup')
    writeFileSync(file, 'previous')

    await expect(save(file, edit(intactState))).rejects.toThrow(message)

    expect(readFileSync(file, 'utf8')).toBe('previous')
    expect(readdirSync(directory)).toEqual(['backup'])
  })

  test('to the path of a SQLite database fails, and leaves the database', async () => {
    const file = join(temporaryDirectory(), 'shop.db')
    const database = 'SQLite format 3\0 and its pages'
    writeFileSync(file, database)

    await expect(save(file, intactState)).rejects.toThrow('it would replace a SQLite database')

    expect(readFileSync(file, 'utf8')).toBe(database)
  })

  test('intact replaces the previous file', async () => {
    const file = join(temporaryDirectory(), 'backup')
    writeFileSync(file, 'previous')

    await save(file, intactState)

    expect(readFileSync(file).length).toBeGreaterThan(intactState.length)
  })
})

test('a backup from a member of a later release is saved', async () => {
  const directory = temporaryDirectory()
  const laterState = intactState.replace(`"level":${newestLevel}`, `"level":${newestLevel + 1}`)

  await receive(join(directory, 'backup'), laterState)

  expect(laterState).not.toBe(intactState)
  expect(readdirSync(directory)).toEqual(['backup'])
})
