/**
 * Other programs that open a member's database, such as the `sqlite3` shell. None of them writes any data.
 *
 * @module
 */
import { copyFileSync, existsSync, readFileSync } from 'node:fs'
import { renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pick } from 'synod/internal/simulator'
import { databaseName } from '../../../../packages/synod/src/sqlite/database-name.ts'
import { isCorruption, nodeSqlite, withDatabase } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import { removeWal } from '../../../../packages/synod/src/libsql/pages/file/open-database.ts'
import type { Host } from './host.ts'
import { overwriteIndex } from './hidden-writes.ts'
import { loseLocks, releaseLocksOn } from './locks.ts'
import { checkData, continueRead, invalidateSharedReader } from './reads.ts'
import { oneIn } from './trial.ts'

/** Begins a read transaction, or ends it. In the slower way, a member relies on closing all connections of its process. */
export function toggleOutsideReader(host: Host): void {
  if (host.outsideReader !== undefined) {
    host.closeOutsideReader()

    // A checkpoint gets furthest now, if that reader has obstructed the member's own.
    return runOutsideCheckpoint(host)
  }
  if (!host.trial.plan.writesIndex || host.damage !== undefined) return

  host.outsideReader = new (nodeSqlite().DatabaseSync)(host.member.path, { readOnly: true })
  host.outsideReader.exec('BEGIN; PRAGMA schema_version')
}

/** Runs a checkpoint, as far as the member's locks allow. This damages nothing, so the member must go on. */
export function runOutsideCheckpoint(host: Host): void {
  const { plan, random, checks } = host.trial
  if (!host.mayMeet('outside checkpoints')) return

  const copiedFrames = checkpoint(host.member.path, pick(random, ['PASSIVE', 'TRUNCATE']))
  if (copiedFrames <= 0) return

  host.noteFault(`has ${copiedFrames} frames copied by another program's checkpoint`)
  checks.count('checkpoints of another program that copied frames')

  // In the slower way, the read that holds checkpoints off begins again at each commit. That is a known limit.
  if (!plan.writesIndex) host.isAheadOfUndoLog = true

  // That read also ends whenever the member reopens its files. It must stop if it then cannot undo a pending commit.
  if (!plan.writesIndex && host.member.pending.length > 0) host.damage = 'undo'

  // The member's next checkpoint would remove any trace, so its reads go on at once.
  for (let read = 0; read < host.reads.size; read++) continueRead(host)
  checkData(host)
}

/** Returns how many frames of the WAL the database file has afterward. */
function checkpoint(path: string, mode: string): number {
  return withDatabase(path, (db) => {
    // The member runs on this thread, so waiting for its locks would not help.
    db.exec('PRAGMA busy_timeout = 0')

    // A commit that is about to be undone may have broken the schema.
    db.exec('PRAGMA writable_schema = ON; PRAGMA synchronous = OFF')
    return Number(db.prepare(`PRAGMA wal_checkpoint(${mode})`).get()?.['checkpointed'])
  })
}

/** Opens the database of a member that is down. On closing, SQLite runs a checkpoint of whatever it has found. */
export function lookAfterCrash(host: Host): void {
  const { plan, checks } = host.trial
  if (!host.mayMeet('outside checkpoints') || !existsSync(host.member.path)) return

  host.noteFault('is opened by another program while it is down')
  checks.count('databases that another program opened after a crash')
  try {
    withDatabase(host.member.path, (db) => db.exec('PRAGMA synchronous = OFF; PRAGMA schema_version'))
  } catch (error) {
    // The power may have failed before the pages of a checkpoint were synced.
    if (!isCorruption(error)) throw error
  }

  // Only a member that writes the index can hide its WAL from such a program. Otherwise the undo log must be complete.
  if (!plan.writesIndex && host.hasLostPower) host.damage = 'undo'
}

/**
 * After a member has lost its locks, the next program that reads the database believes that it is alone. SQLite keeps
 * track of the connections within one process, so such a program has to be imitated.
 */
export function loseWal(host: Host): void {
  if (!host.mayMeet('lost WALs')) return

  // A busy member has just looked at its locks, and does not look again before its next query.
  const isQuerying = oneIn(host.trial, 2)
  if (isQuerying) checkData(host)

  meetProgram(host, [deleteWalInUse, readAlone, checkpointAlone, readAloneAndDeleteWal])
  if (isQuerying) checkData(host)
}

/** Like `loseWal`, but the program stays connected. The files then keep their names, and only the index shows it. */
export function loseWalUnderProgram(host: Host): void {
  if (host.mayMeet('lost WALs')) meetProgram(host, [readAlone, checkpointAlone])
}

function meetProgram(host: Host, programs: readonly ((host: Host, path: string) => void)[]): void {
  const program = pick(host.trial.random, programs)
  if (program === deleteWalInUse) host.abandonOutsideReader()
  host.closeOutsideReader()

  program(host, host.member.path)
  host.damage = 'wal'
  host.trial.checks.count('lost WALs')
}

/**
 * A program that is closing believes that it is alone if the member has lost its locks. Its checkpoint then does not
 * exclude the member's own. This connects such a program, and returns a function that lets it write outdated pages.
 */
export function beginLateCheckpoint(host: Host): () => void {
  const { member, volume, trial } = host
  const program = new (nodeSqlite().DatabaseSync)(member.path, { readOnly: true })
  program.exec('PRAGMA schema_version')

  const pages = volume.read(databaseName)
  const writeDatabase = volume.writerOf(databaseName)

  loseLocks(host)
  host.outsideReader = program

  return () => {
    // While the WAL has frames, those hide the pages. A restart has ended the program.
    const isTooLate = host.outsideReader === program && host.walBytes === 0
    if (host.outsideReader === program) host.abandonOutsideReader()
    if (!isTooLate) return

    host.noteFault("has another program's checkpoint end after its own")
    trial.checks.count('checkpoints of another program that ended late')
    writeDatabase(pages, 0)
  }
}

/** Moves an older copy of the database file into its place, as someone might do to restore it. */
export function replaceDatabase(host: Host): void {
  const { member, volume, olderCopy, trial } = host
  if (!host.mayMeet('lost WALs')) return

  host.olderCopy = volume.read(databaseName)
  if (olderCopy === undefined) return

  // A busy member has just looked at its files.
  if (oneIn(trial, 2)) checkData(host)
  if (oneIn(trial, 2)) invalidateSharedReader(host)

  // The copy may have been made in the member's own process.
  if (oneIn(trial, 2)) loseLocks(host)

  host.closeOutsideReader()
  host.noteFault('has its database file replaced with an older copy')
  trial.checks.count('database files that were replaced')

  const copyPath = join(trial.directory, 'older.sqlite')
  writeFileSync(copyPath, olderCopy)
  renameSync(copyPath, member.path)
  host.damage = 'file'

  // The member may stop, but must not answer from that file.
  trial.clock.advance(pick(trial.random, [0, 0, 2]))
  if (oneIn(trial, 2)) checkData(host)
}

/** The locks on the WAL index still hold, so the program's last checkpoint is incomplete. */
function deleteWalInUse(host: Host, path: string): void {
  host.noteFault('has lost its lock on the database, and another program deletes the WAL')
  releaseLocksOn(path)
  checkpoint(path, 'PASSIVE')
  removeWal(path)
}

function readAlone(host: Host): void {
  host.noteFault('has lost all locks, and a read-only program rebuilds the WAL index')
  openAlone(host, 'PRAGMA schema_version')
}

function checkpointAlone(host: Host): void {
  host.noteFault('has lost all locks, and another program runs a checkpoint and stays connected')
  openAlone(host, 'PRAGMA schema_version; PRAGMA wal_checkpoint')
}

function readAloneAndDeleteWal(host: Host, path: string): void {
  host.noteFault('has lost all locks, and another program runs a checkpoint and deletes the WAL')
  openAlone(host, 'PRAGMA schema_version; PRAGMA wal_checkpoint')
  removeWal(path)
}

/** Runs SQL on a copy of the files, which no lock protects, and writes its effects into the member's own. */
function openAlone({ member, trial }: Host, sql: string): void {
  const copyPath = join(trial.directory, 'alone.sqlite')
  for (const suffix of ['', '-wal']) copyFileSync(member.path + suffix, copyPath + suffix)

  withDatabase(copyPath, (db) => {
    try {
      db.exec(`PRAGMA synchronous = OFF; ${sql}`)
    } catch (error) {
      // The program finds no WAL, and after an incomplete checkpoint the file by itself may be malformed.
      if (!isCorruption(error)) throw error
    }

    const database = readFileSync(copyPath)
    writeFileSync(member.path, database, { flag: 'r+' })
    truncateSync(member.path, database.length)

    // The index keeps its length. A shorter one could end the whole simulation with SIGBUS.
    const index = Buffer.alloc(statSync(`${member.path}-shm`).size)
    readFileSync(`${copyPath}-shm`).copy(index)
    overwriteIndex(member.path, index)
  })
  rmSync(copyPath)
}
