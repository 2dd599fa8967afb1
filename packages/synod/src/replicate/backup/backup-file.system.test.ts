import { createReadStream, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { statSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { commandWith, entryAt, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { bytesOf } from '../../../test/fixtures/replicate/table-storage.ts'
import type { SnapshotSource } from '../../core/index.ts'
import { collections, newestLevel, table, type CommandContext, type Operation } from '../../machine/index.ts'
import { saveBackup, writeBackup, writeUnverified } from './backup-file.ts'

// Goal: a backup that a restore would refuse neither succeeds nor replaces the previous file, and an intact
// one replaces only an earlier backup.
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

type Create = (file: string) => Promise<void>

/** Creates a backup whose head has another number of commands, of the same length. */
function backupWith(commands: string): Create {
  return async (file) => write(file, intactState.replace('"commands":1', commands))
}

async function truncatedBackup(file: string): Promise<void> {
  await write(file, intactState)
  truncateSync(file, statSync(file).size - 1)
}

const obstacles: [string, Create, string][] = [
  ['a SQLite database', async (file) => writeFileSync(file, 'SQLite format 3\0 and its pages'), 'cannot be read'],
  ['a damaged backup', truncatedBackup, 'cannot be read as a backup'],
  ['a later backup', backupWith('"commands":2'), 'a later backup, with 2 commands instead of 1'],
]

describe.each([
  ['written', write],
  ['received', receive],
])('a backup that is %s', (_way, save) => {
  test.each(damages)('with %s fails, and leaves the previous file', async (_damage, edit, message) => {
    const directory = temporaryDirectory()
    const file = join(directory, 'backup')
    await write(file, intactState)
    const previous = readFileSync(file)

    await expect(save(file, edit(intactState))).rejects.toThrow(message)

    expect(readFileSync(file).equals(previous)).toBe(true)
    expect(readdirSync(directory)).toEqual(['backup'])
  })

  test.each(obstacles)('does not replace %s', async (_obstacle, create, message) => {
    const file = join(temporaryDirectory(), 'backup')
    await create(file)
    const previous = readFileSync(file)

    await expect(save(file, intactState)).rejects.toThrow(message)

    expect(readFileSync(file).equals(previous)).toBe(true)
    expect(readdirSync(dirname(file))).toEqual(['backup'])
  })

  test.each<[string, Create]>([
    ['an earlier backup', backupWith('"commands":0')],
    ['a backup of the same state', async (file) => write(file, intactState)],
    ['an empty file', async (file) => writeFileSync(file, '')],
  ])('replaces %s', async (_previous, create) => {
    const file = join(temporaryDirectory(), 'backup')
    await create(file)
    const previous = statSync(file).ino

    await save(file, intactState)

    expect(statSync(file).ino).not.toBe(previous)
  })
})

test('a file that is not a backup is refused before the state is read', async () => {
  const file = join(temporaryDirectory(), 'secret')
  writeFileSync(file, 'a secret')
  const open = vi.fn<() => Promise<SnapshotSource>>(async () => sourceOf(intactState))

  await expect(writeBackup(file, open)).rejects.toThrow('Move it away, or choose another path')

  expect(open).not.toHaveBeenCalled()
})

test('a file that takes the place of the earlier backup meanwhile is not replaced', async () => {
  const file = join(temporaryDirectory(), 'backup')
  await write(file, intactState)
  const writeSecret = async (): Promise<void> => writeFileSync(file, 'a secret')

  const backup = writeBackup(file, async () => sourceOf(intactState), undefined, writeSecret)

  await expect(backup).rejects.toThrow('cannot be read as a backup')
  expect(readFileSync(file, 'utf8')).toBe('a secret')
})

test('a backup from a member of a later release is saved, but replaces no other', async () => {
  const directory = temporaryDirectory()
  const laterState = intactState.replace(`"level":${newestLevel}`, `"level":${newestLevel + 1}`)

  await receive(join(directory, 'backup'), laterState)

  expect(laterState).not.toBe(intactState)
  expect(readdirSync(directory)).toEqual(['backup'])

  await write(join(directory, 'other'), intactState)
  await expect(receive(join(directory, 'other'), laterState)).rejects.toThrow('only a later release')
})
