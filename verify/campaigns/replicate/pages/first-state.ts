/**
 * Brings the members to the state in which the faults begin: a database with a schema, which is replicated by pages.
 *
 * @module
 */
import { libsqlVersions } from 'synod/internal/machine'
import { syncDirectory } from 'synod/internal/runtime'
import { pick } from 'synod/internal/simulator'
import type { Host } from './host.ts'
import { restart, survives } from './restarts.ts'
import { insertPages, schemaOf } from './scripts.ts'
import { chunksOf } from './storage-driver.ts'
import { oneIn, type PagesTrial } from './trial.ts'

export function startMembers(trial: PagesTrial, hosts: readonly Host[]): void {
  const { plan, random, reference, log } = trial
  const statements = [...schemaOf(plan), insertPages(5), 'PRAGMA user_version = 7']
  reference.connect().exec(statements.join('; '))

  if (plan.beginsWithReplay) {
    // One entry stands for all that the members have replayed, and for the switch.
    log.add({ type: 'run', stamp: log.nextStamp(), pages: undefined })
    for (const host of hosts) switchFromReplay(host, statements)

    log.firstSnapshot = chunksOf(pick(random, hosts).member.storage.snapshot())
    return
  }

  for (const { member } of hosts) member.start()
  for (const entry of pick(random, hosts).member.propose(statements)) log.add(entry)
}

function switchFromReplay(host: Host, statements: readonly string[]): void {
  const { member, trial } = host
  member.start(libsqlVersions.replay)

  // The members' files have the same rows, but differ in their free pages.
  const unusedPages = pick(trial.random, [1, 30, 300])
  member.apply(member.propose([...statements, insertPages(unusedPages), 'DELETE FROM t WHERE rowid > 5']))
  member.discard()

  // SQLite has done this for its new files, which the volume cannot see.
  syncDirectory(member.directory)

  host.note('switches to pages')
  host.isSwitching = true
  host.durableIndex = member.index
  member.storage.migrate()
  member.storage.commit()

  // The next save converts the files. A start must complete what it has begun.
  const isAlive = survives(host, () => member.save(), /* diesOneIn */ 1)
  host.isSwitching = !isAlive
  if (!isAlive || oneIn(trial, 2)) {
    host.noteFault(isAlive ? 'crashes after the switch' : 'crashes in the switch')
    restart(host)
  }
  trial.checks.count('switches to pages')
}
