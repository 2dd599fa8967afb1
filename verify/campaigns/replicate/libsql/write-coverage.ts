/**
 * Counts what becomes of single writes. A caller cannot tell whether its write was grouped or forwarded, so this observes
 * the calls that the scheduler makes for those purposes.
 *
 * @module
 */
import { overlay, Unknown } from 'synod/internal/core'
import type { SqlWrite } from '../../../../packages/synod/src/libsql/client/writes.ts'
import type { SqlSource } from '../../../../packages/synod/src/libsql/sql/source.ts'
import type { Replica } from '../../../../packages/synod/src/replicate/replica.ts'
import type {
  Groupable,
  Portable,
  WriteOptions,
  WritePlan,
} from '../../../../packages/synod/src/libsql/transactions/transaction-source.ts'
import { firstContextsOf, type SqlChange, type SqlState } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import type { LibsqlChecks } from './history.ts'
import { stopByOperator } from './slow-statements.ts'

interface CoverageParts {
  readonly checks: LibsqlChecks
  /** The incarnation whose writes are observed. */
  readonly replica: Replica
  /** Returns a member's latest incarnation. */
  readonly replicaNamed: (member: string) => Replica
}

export function countingWrites(source: SqlSource, parts: CoverageParts): SqlSource {
  const write: SqlSource['write'] = async (work, options = {}) => {
    const observer = new WriteObserver(parts)

    try {
      const result = await source.write(work, observer.observe(options))
      observer.succeeded()
      return result
    } catch (error) {
      observer.failed(error)
      throw error
    }
  }
  return overlay(source, { write })
}

/** Follows one write, or the group that it begins. */
class WriteObserver {
  private readonly parts: CoverageParts
  /** The incarnations that led and that held the lock when the write was first forwarded. */
  private forwarding: { readonly leader: Replica | undefined; readonly holder: Replica | undefined } | undefined
  private hasRunOnLeader = false
  private isSlow = false
  /** The writes of its group, if it has begun one. */
  private items: readonly unknown[] = []

  constructor(parts: CoverageParts) {
    this.parts = parts
  }

  observe(options: WriteOptions<SqlState, SqlChange>): WriteOptions<SqlState, SqlChange> {
    const { plan, groupable } = options
    return {
      ...options,
      ...(plan && { plan: this.observePlan(plan) }),
      ...(groupable && { groupable: this.observeGroup(groupable) }),
    }
  }

  private observeGroup(groupable: Groupable<SqlState, SqlChange>): Groupable<SqlState, SqlChange> {
    return {
      ...groupable,
      planAll: (items) => {
        this.items = items
        return this.observePlan(groupable.planAll(items))
      },
      withdrawRunning: (items, reason) => {
        const hasOthers = groupable.withdrawRunning(items, reason)
        if (hasOthers && reason.message.includes(stopByOperator))
          this.parts.checks.count('stops by an operator, in a group')
        return hasOthers
      },
      runAll: (change, items) => {
        if (items.length > 1) this.parts.checks.count('groups of writes that shared a run')
        if (hasSeveralConnections(items)) this.parts.checks.count('groups of several connections that ran locally')
        return groupable.runAll(change, items)
      },
    }
  }

  private observePlan(plan: WritePlan<SqlState>): WritePlan<SqlState> {
    const isWithdrawn = (): boolean => {
      const isStopped = plan.isWithdrawn()
      if (isStopped) this.parts.checks.count('stops of a running write whose caller had gone')
      return isStopped
    }

    const { portable } = plan
    if (portable === undefined) return { ...plan, isWithdrawn }

    const describe: Portable['describe'] = (numberOf, mayBeSlow) => {
      this.noteForwarding()
      this.isSlow = mayBeSlow
      return portable.describe(numberOf, mayBeSlow)
    }
    const conclude = (answer: unknown): unknown => {
      this.hasRunOnLeader = true
      return portable.conclude(answer)
    }
    return { ...plan, isWithdrawn, portable: { ...portable, describe, conclude } }
  }

  private noteForwarding(): void {
    const { replica, replicaNamed } = this.parts
    const incarnationOf = (member: string | undefined): Replica | undefined =>
      member === undefined ? undefined : replicaNamed(member)

    this.forwarding ??= {
      leader: incarnationOf(replica.local.status.leader),
      holder: incarnationOf(replica.machine.state.writeLock.holder?.member),
    }
  }

  failed(error: unknown): void {
    const hasTimedOut = error instanceof Unknown && error.detail.code === 'timeout'
    if (hasTimedOut && this.forwarding !== undefined) this.parts.checks.count('timeouts of a forwarded write')
  }

  succeeded(): void {
    const { checks } = this.parts
    if (this.forwarding === undefined) return

    const { leader, holder } = this.forwarding
    checks.count(this.hasRunOnLeader ? 'forwarded writes that the leader ran' : 'forwarded writes that were taken back')
    if (this.hasRunOnLeader && this.isSlow) checks.count("forwarded writes that ran on the leader's thread")
    if (this.hasRunOnLeader && hasSeveralConnections(this.items))
      checks.count('groups of several connections that the leader ran')
    if (leader?.state.name === 'stopped') checks.count('forwarded writes that survived the leader')
    if (holder?.state.name === 'stopped') checks.count('forwarded writes that survived the lock holder')
  }
}

function hasSeveralConnections(items: readonly unknown[]): boolean {
  return firstContextsOf(items as readonly SqlWrite[]).length > 1
}
