/**
 * Brings the members to the state in which the faults begin: a database with a schema, which is replicated by pages.
 *
 * @module
 */
import { pick } from 'synod/internal/simulator'
import type { Host } from './host.ts'
import { insertPages, schemaOf } from './scripts.ts'
import { chunksOf } from './storage-driver.ts'
import type { PagesTrial } from './trial.ts'

export function startMembers(trial: PagesTrial, hosts: readonly Host[]): void {
  const { plan, random, reference, log } = trial
  const statements = [...schemaOf(plan), insertPages(5), 'PRAGMA user_version = 7']
  reference.connect().exec(statements.join('; '))

  if (plan.beginsUnshared) {
    // One entry stands for the history before the conversion.
    log.add({ type: 'run', stamp: log.nextStamp(), pages: undefined })
    for (const host of hosts) startUnshared(host, statements)

    log.firstSnapshot = chunksOf(pick(random, hosts).member.storage.snapshot())
    return
  }

  for (const { member } of hosts) member.start()
  for (const entry of pick(random, hosts).member.propose(statements)) log.add(entry)
}

function startUnshared(host: Host, statements: readonly string[]): void {
  const { member, trial } = host
  member.start()

  // The members' files have the same rows, but differ in their free pages.
  const unusedPages = pick(trial.random, [1, 30, 300])
  member.apply(member.propose([...statements, insertPages(unusedPages), 'DELETE FROM t WHERE rowid > 5']))
  member.markUnshared()

  host.durableIndex = member.index
  trial.checks.count('members that began with other bytes')
}
