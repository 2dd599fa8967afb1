import { membersOf, present, random } from 'synod/internal/core'
import type { MembershipChange, RandomState } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { hexadecimal } from '../base/identity.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { backupOf } from './backup.ts'
import type { MemberProgram } from './member-program.ts'
import type { Machine, Site } from './os/machine.ts'
import { clusterSource } from './timeline/store-history.ts'

/** A procedure that yields whenever it has to wait. It is resumed after `pollMs`. */
export type Procedure = Generator<undefined, void>

export const pollMs = 50
/** The interval between two attempts of a request. */
const retryMs = 500
/** The `--bump-revision` that the manual recommends. */
const revisionBump = 1_000_000_000

/**
 * Does what a cluster's operator does: compactions, replacements and restores. It asks the leader directly, so it needs
 * no login, and it repeats each request until it sees the effect.
 */
export class Operator {
  /** Whether a replacement or a restore is in progress. They must not overlap. */
  isBusy = false
  private readonly site: Site
  private readonly programs: ReadonlyMap<string, MemberProgram>
  private readonly leader: () => string | undefined

  /** `programs` has the members by name. `leader` returns the leader's name, or undefined while there is none. */
  constructor(site: Site, programs: ReadonlyMap<string, MemberProgram>, leader: () => string | undefined) {
    this.site = site
    this.programs = programs
    this.leader = leader
  }

  isMember({ name }: { readonly name: string }): boolean {
    return this.programs.has(name)
  }

  /** False from a restore until the member has started. */
  hasData(machine: Machine): boolean {
    return this.programOf(machine).member !== undefined
  }

  /** Runs the procedure in the background. */
  run(procedure: Procedure, done: () => void): void {
    if (procedure.next().done === true) done()
    else this.site.loop.schedule.after(pollMs, () => this.run(procedure, done))
  }

  /** Discards the history before the newest revision. */
  *compact(): Procedure {
    const programs = [...this.programs.values()]
    const revision = Math.max(...programs.map(({ member }) => member?.store.revision ?? 1))
    const isDone = ({ store }: LocalMember): boolean => store.compacted >= revision
    const ignore = (): void => undefined

    yield* this.untilLeader(isDone, (leader) =>
      leader.submit(
        { type: 'compact', revision, physical: false },
        { applied: ignore, readable: ignore, failed: ignore },
      ),
    )
    this.site.timeline.note(clusterSource, `compacted the history before revision ${revision}`)

    // Healthy followers learn of the compaction with the next heartbeat. Wait for them, but only briefly.
    const deadline = this.site.loop.now + retryMs
    const isBehind = ({ member }: MemberProgram): boolean => member !== undefined && !isDone(member)
    while (this.site.loop.now < deadline && programs.some(isBehind)) yield
  }

  /** Removes the member. Once `mayReturn`, adds a new one at the same address, with an empty disk. */
  *replace(machine: Machine, mayReturn: () => boolean, draws: RandomState): Procedure {
    this.isBusy = true
    const program = this.programOf(machine)
    const requestChange = (change: MembershipChange) => (leader: LocalMember) =>
      leader.replica.change([change], () => undefined)

    // A member has no ID until it has started.
    while (program.id === undefined) yield
    const oldId = program.id
    const isRemoved = (leader: LocalMember): boolean => membershipsOf(leader).every((ids) => !ids.includes(oldId))
    yield* this.untilLeader(isRemoved, requestChange({ type: 'remove', id: oldId }))
    this.site.timeline.note(clusterSource, `removed ${machine.name}`)

    while (!mayReturn()) yield
    const restart = machine.crash()
    program.reinstall(undefined)

    // The new member's ID is random, but never 0.
    const id = hexadecimal(BigInt(1 + Math.floor(random(draws) * 2 ** 52)))
    const contact = writeContact({ peerUrls: [program.peerUrl] })
    const isAdded = (leader: LocalMember): boolean => membershipsOf(leader).every((ids) => ids.includes(id))
    yield* this.untilLeader(isAdded, requestChange({ type: 'addVoter', id, contact }))
    this.site.timeline.note(clusterSource, `added ${machine.name} as a new member, with an empty disk`)

    restart()
    yield* this.untilLeader(({ replica }) => replica.status.committedMembership.voters.includes(id))
    this.isBusy = false
  }

  /** Takes a backup from the member. The returned function replaces the whole cluster with one restored from it. */
  backUp(machine: Machine): () => void {
    const { timeline, history, machines } = this.site
    const { store } = present(this.programOf(machine).member, 'the member has data')
    const backup = backupOf(store, revisionBump)
    const { revision } = store

    this.isBusy = true
    timeline.note(clusterSource, `took a backup of revision ${revision}`, 'fault')

    return () => {
      const text = `restored the backup: the writes after revision ${revision} are lost`
      timeline.note(clusterSource, `${text}, and the revision is now ${backup.state.store.revision}`, 'fault')
      history.restored(backup.kvs)

      for (const member of machines.values()) {
        if (!this.isMember(member)) continue
        const restart = member.crash()
        this.programOf(member).reinstall(backup)
        restart()
      }
      this.isBusy = false
    }
  }

  private programOf({ name }: Machine): MemberProgram {
    return present(this.programs.get(name), 'the target is a member')
  }

  /**
   * Waits until a leader's state satisfies `isDone`. Meanwhile, `request` is called repeatedly in the leader's process.
   */
  private *untilLeader(isDone: (leader: LocalMember) => boolean, request?: (leader: LocalMember) => void): Procedure {
    const { loop, machines } = this.site
    let askedAt = -Infinity

    // Every iteration ends with a wait, also after `continue`.
    for (; ; yield) {
      const name = this.leader()
      if (name === undefined) continue
      const member = this.programs.get(name)?.member
      if (member === undefined) continue
      if (isDone(member)) return

      const process = machines.get(name)?.process
      if (loop.now < askedAt + retryMs || process?.canRun !== true) continue
      askedAt = loop.now
      process.post(() => {
        if (this.leader() === name) request?.(member)
      })
    }
  }
}

/** The member IDs in the latest membership, and those in the committed one. */
function membershipsOf({ replica: { status } }: LocalMember): (readonly string[])[] {
  return [membersOf(status.membership), membersOf(status.committedMembership)]
}
