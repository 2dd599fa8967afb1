/**
 * A member's transactions, from their first statement to the log, and from there to every member.
 *
 * @module
 */
import { chance } from '../../simulator/index.ts'
import { SqlError, type SqlOutcome } from '../../sqlite/interactive/contract.ts'
import { fixedLimit } from '../../sqlite/interactive/result-size.ts'
import { SqlSession } from '../../sqlite/interactive/session.ts'
import type { PageChange } from '../../sqlite/pages/page-change.ts'
import { maybeChangeCommit } from './changed-bytes.ts'
import type { Attempt, Ended, Host, Job } from './host.ts'
import { checkData } from './reads.ts'
import { observe, runScriptIn, type Observed } from './reference.ts'
import { randomScript, rebuildScript } from './scripts.ts'
import { resultOf, type Steps } from './steps.ts'
import { demandEqual, oneIn } from './trial.ts'

/** Begins a transaction, or continues the open one. */
export function work(host: Host): void {
  const { member } = host
  if (member.hasLostDraft) return discardDraft(host)
  if (host.isBusy || host.isPreparing || !mayWrite(host)) return

  const last = host.attempts.at(-1)
  if (last !== undefined && last.ended === undefined) return advance(host, last)
  if (member.pages.canBeginChange) begin(host, host.waiting.shift() ?? newJob(host))
}

/** SQLite's reads are not checked, so any changed byte may reach the result of a small write. That is a known limit. */
export function mayWrite(host: Host): boolean {
  return host.damage !== 'byte'
}

function newJob(host: Host): Job {
  const { trial } = host

  // A changed value is soon overwritten or found, so a rebuild would rarely meet it by chance.
  const rebuilds = host.damage === 'value' && oneIn(trial, 3)
  const script = rebuilds ? rebuildScript : randomScript(trial.random, trial.plan)

  host.client ??= { session: new SqlSession(), reference: trial.reference.connect() }
  const { client } = host

  // The results of a remote client have a limit, and are therefore read in another way.
  client.session.resultLimit = oneIn(trial, 2) ? fixedLimit(2 ** 30) : undefined

  const isAutocommit = script.kind === 'single' || script.kind === 'group'
  const context = { session: client.session, hasForeignKeys: script.hasForeignKeys, isAutocommit }
  return { client, script, context }
}

function begin(host: Host, job: Job): void {
  const { plan, random, checks } = host.trial
  const mayBeSlow = chance(random, plan.shareOnThread)
  if (mayBeSlow) checks.count('transactions on a thread')

  const change = host.member.begin(mayBeSlow)
  const attempt = { job, change, steps: runJob(host, job, change) }
  host.attempts.push(attempt)
  advance(host, attempt)
}

function advance(host: Host, attempt: Attempt): void {
  const step = attempt.steps.next()
  if (step.done !== true) return

  if (step.value === undefined) giveUpClient(host)
  else attempt.ended = step.value
}

/** Returns undefined if the transaction cannot have the results of plain SQLite. */
function* runJob(host: Host, job: Job, change: PageChange): Steps<Ended | undefined> {
  const { member, trial } = host
  const { script, context } = job
  const walBytesBefore = host.walBytes
  const observed: Observed[] = []

  // Plain SQLite neither loses temporary objects, nor has accidents.
  const hasLostObjects = (): boolean => context.session.lostObjects.length > 0
  const isExcused = (outcome: SqlOutcome): boolean => hasLostObjects() || host.isDueToAccident(outcome)
  if (hasLostObjects()) return undefined

  if (script.kind === 'group') {
    const outcomes = yield* resultOf(member.enter(() => change.executeEach(script.statements, context)))
    if (outcomes.some(isExcused)) return undefined

    observed.push(...outcomes.map((outcome, at) => observe(script.statements[at]?.sql ?? '', outcome)))
  }

  for (const { sql, values } of script.statements.slice(observed.length)) {
    const outcome = yield* resultOf(member.enter(() => change.execute(sql, values, context)))
    if (isExcused(outcome)) return undefined

    observed.push(observe(sql, outcome))
    if (outcome.type === 'failure' && outcome.endsTransaction) return { run: member.rollBack(), observed }

    // Other things may happen while an interactive transaction is open.
    if (!context.isAutocommit && oneIn(trial, 8)) yield
  }
  if (script.kind === 'rollback') return { run: member.rollBack(), observed }

  yield* resultOf(member.enter(() => change.flush()))
  maybeChangeCommit(host, walBytesBefore)

  try {
    return { run: member.finish(change), observed }
  } catch (error) {
    if (!(error instanceof SqlError)) throw error
    if (isExcused(error.failure)) return undefined

    return { run: member.rollBack(), observed: [...observed, observe('COMMIT', error.failure)] }
  }
}

/** Undoes the client's transactions that are not in the log. The next job gets a new client. */
export function giveUpClient(host: Host): void {
  discardDraft(host)
  host.dropClient()
}

/** As when the member has lost track of its runs. Those in the log are then applied like another member's. */
export function discardDraft(host: Host): void {
  const { member, trial, client } = host
  const hasRunInLog = member.pending.some((run) => trial.log.entries.includes(run))
  const hasTemporaryObjects = client !== undefined && client.session.temporaryObjects.length > 0

  member.discard()
  host.repeatAttempts()

  // The member undoes what such a run has done to those objects, but plain SQLite keeps it.
  if (hasRunInLog && hasTemporaryObjects) host.dropClient()
}

/** Adds the member's oldest run to the log, or the next part of that run. A void run is left out. */
export function send(host: Host): void {
  const { member, trial } = host
  const { log, checks } = trial
  const [attempt] = host.attempts
  if (attempt?.ended === undefined || member.hasLostDraft) return

  const unapplied = log.entries.slice(member.index, log.lastRunIndex)
  if (unapplied.some((entry) => entry.type === 'run' && !member.pending.includes(entry))) return

  const { run, observed } = attempt.ended
  const parts = run.pages?.parts ?? 0
  const stagedParts = log.stagedParts(run)
  if (stagedParts < parts) return log.add(member.partOf(run, stagedParts))

  const expected = runScriptIn(attempt.job.client.reference, attempt.job.script)
  const subject = `the transaction of ${host.name} at index ${log.entries.length + 1}`
  demandEqual(trial, 'a transaction has the results of plain SQLite', { subject, found: observed, expected })

  host.attempts.shift()
  log.add(run)
  if (run.pages === undefined) return

  checks.count('transactions that were committed')
  if (parts > 0) checks.count('large transactions that were committed')
  if (parts > 0) host.note(`commits a large transaction at index ${log.entries.length}`)
  if (host.damage === undefined) return

  checks.count('transactions of a damaged member that were committed')
  host.note(`commits at index ${log.entries.length}, although it is damaged`)
  log.suspectRuns.add(run)
}

/** Applies up to `count` entries of the log. */
export function catchUp(host: Host, count: number): void {
  const { member, trial } = host

  for (const entry of trial.log.entries.slice(member.index, member.index + count)) {
    if (host.isBusy) return

    if (!member.keepsDraft(entry)) {
      discardDraft(host)
      const awaitsStatement = member.pages.awaitsStatement()
      if (awaitsStatement) trial.checks.count('entries that waited for a statement on a thread')

      host.isPreparing = awaitsStatement || member.prepare(entry)
      if (host.isPreparing) return
    }
    member.apply([entry])

    // A later transaction could overwrite what a damaged member has sent, before a random query looks at it.
    if (trial.log.suspectRuns.has(entry)) checkData(host)
  }
}
