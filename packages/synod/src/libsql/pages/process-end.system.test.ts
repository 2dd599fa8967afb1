import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { immediately } from '../../platform/eventual.ts'
import { Subprocess } from '../../../../../scripts/subprocess.ts'
import { forbidWritingIndex, insertPages, PageMember, rowsIn } from '../../../test/fixtures/libsql/page-members.ts'
import { runOutside, startViewer } from '../../../test/fixtures/sqlite/other-programs.ts'
import { volatileVolume } from '../../../test/fixtures/sqlite/volatile-disk.ts'

// Goal: a pending commit does not survive its process, which is point 2 of README.md.
// Method: a real process ends with one, another program runs a checkpoint, and the member then starts without a peer.

const dyingMaker = join(import.meta.dirname, '../../../test/fixtures/libsql/dying-maker.ts')
const update = "UPDATE t SET v = 'pending'"

function memberWithRow(directory?: string): PageMember {
  const member = new PageMember(directory)
  member.apply(member.propose(['CREATE TABLE t (v)', "INSERT INTO t VALUES ('replicated')"]))
  return member
}

function fileHasPendingRow({ path }: PageMember): boolean {
  return readFileSync(path).includes('pending')
}

test.each([
  { ending: 'kill -9', exitStatus: 'SIGKILL' },
  { ending: 'process.exit()', exitStatus: 'exit code 3' },
  { ending: 'an uncaught exception', exitStatus: 'exit code 1' },
])("a pending commit is undone after $ending and another program's checkpoint", async ({ ending, exitStatus }) => {
  const member = memberWithRow()
  const replicated = member.finalBytes()

  // Outside Linux, the other program finds the WAL.
  const maker = new Subprocess(process.execPath, [dyingMaker, member.directory, update, ending, 'darwin'])
  await maker.ended()
  expect([maker.exitStatus, fileHasPendingRow(member)]).toEqual([exitStatus, false])

  await runOutside(member, 'PRAGMA wal_checkpoint(TRUNCATE)')
  expect(fileHasPendingRow(member)).toBe(true)

  member.start()

  expect([member.index, member.value('SELECT v FROM t')]).toEqual([1, 'replicated'])
  expect(member.finalBytes().equals(replicated)).toBe(true)
})

test("a maker's undo log covers a commit before that is proposed", async () => {
  forbidWritingIndex()
  const member = memberWithRow()
  member.stop()
  member.start()
  member.propose(update)

  member.crash()
  expect(fileHasPendingRow(member)).toBe(false)
  await runOutside(member, 'PRAGMA wal_checkpoint(TRUNCATE)')
  member.start()

  expect(member.value('SELECT v FROM t')).toBe('replicated')
})

test.each([1, 1200])(
  "another program's look after a power failure leaves a single member able to start, with %i pages in the WAL",
  async (pageCount) => {
    const volume = volatileVolume()
    const member = memberWithRow(volume.path)
    member.stop()
    member.start()
    member.apply(member.propose([update, insertPages(pageCount)]))

    member.crash()
    volume.losePowerExcept((name) => name.endsWith('-wal'))
    await runOutside(member, 'PRAGMA integrity_check')
    member.start()

    expect(member.select('SELECT v FROM t')).toEqual([['replicated']])
  },
)

test('another program cannot run a checkpoint while the member runs', async () => {
  const member = memberWithRow()
  const view = member.beginRead()
  member.propose(update)

  await runOutside(member, 'PRAGMA wal_checkpoint(TRUNCATE)')

  // Even a checkpoint that copied only the WAL's first commit would end the view.
  expect(await rowsIn(view, 'SELECT v FROM t')).toEqual([['replicated']])
  expect(fileHasPendingRow(member)).toBe(false)
  expect(member.value('SELECT v FROM t')).toBe('replicated')
})

test("a running member stops at another program's write, and its restart discards that", async () => {
  const member = memberWithRow()
  await member.sync()

  await runOutside(member, "UPDATE t SET v = 'outside'")

  expect(() => member.idle()).toThrow('another program has written')
  member.stop()
  member.start()
  expect(member.value('SELECT v FROM t')).toBe('replicated')
})

test('a member does not start if another program has written while it was stopped', async () => {
  const member = memberWithRow()
  member.stop()

  await runOutside(member, "UPDATE t SET v = 'outside'")

  expect(() => member.start()).toThrow('restore the archive or a backup')
})

test('a program that stays connected across a restart cannot write its old WAL into the database', async () => {
  const member = memberWithRow()
  await member.sync()
  await using viewer = await startViewer(member)
  member.crash()
  member.start()
  member.apply(member.propose("UPDATE t SET v = 'later'"))
  const replicated = member.finalBytes()

  viewer.endInput()
  await viewer.succeeded()

  expect(readFileSync(member.path).equals(replicated)).toBe(true)
})

test('a member goes on after another program has started its empty WAL over', async () => {
  const member = memberWithRow()
  member.stop()
  member.start()

  await runOutside(member, 'PRAGMA wal_checkpoint(TRUNCATE)')
  member.idle()
  member.apply(member.propose("UPDATE t SET v = 'later'"))

  expect(member.value('SELECT v FROM t')).toBe('later')
})

test("a large commit that the undo log lacks is undone after a crash and another program's checkpoint", async () => {
  forbidWritingIndex()
  const member = memberWithRow()
  member.apply(member.propose(insertPages(1200)))
  const replicated = member.finalBytes()
  member.start()

  member.enter(() => {
    const change = member.begin()
    immediately(change.execute('DELETE FROM t WHERE rowid = 1', []))
    immediately(change.execute('UPDATE t SET v = zeroblob(length(v))', []))
    member.finish(change)
  })
  member.crash()
  await runOutside(member, 'PRAGMA wal_checkpoint(TRUNCATE)')
  member.start()

  expect(member.finalBytes().equals(replicated)).toBe(true)
})

test('a start that fails leaves the file as it is', async () => {
  const member = memberWithRow()
  member.apply(member.propose('CREATE TABLE other (v)'))
  member.stop()
  member.start()
  member.apply(member.propose("UPDATE t SET v = 'later'"))
  member.crash()
  await runOutside(member, "INSERT INTO other VALUES ('outside')")
  const before = readFileSync(member.path)

  expect(() => member.start()).toThrow('does not match its checksum')

  expect(readFileSync(member.path).equals(before)).toBe(true)
})
