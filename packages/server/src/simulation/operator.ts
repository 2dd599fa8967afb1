import { membersOf, present, random } from 'synod/internal/core'
import type { MembershipChange, RandomState } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { hexadecimal } from '../base/identity.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { defaultRevisionBump } from '../config/start-settings.ts'
import { backupOf } from './backup.ts'
import type { MemberProgram } from './member-program.ts'
import type { Machine, Site } from './os/machine.ts'
import { clusterSource } from './timeline/store-history.ts'

/**
 * A task of the operator that takes time. It may run outside any simulated process, and then has no simulated timers
 * to await. So it is a generator: each `yield` means "wait for `pollMs`, and then go on".
 */
export type Procedure = Generator<undefined, void>

export const pollMs = 50
/** The interval between two attempts of a request. */
const retryMs = 500

/**
 * Does what a cluster's human operator does: compactions, replacements and restores. It calls the leader's object
 * directly, without a network or a login. A fault may still make a request fail, so the operator ignores the responses,
 * and repeats each request until it sees the effect in the leader's state.
 */
export class Operator {
  /** Whether a replacement or a restore is in progress. They must not overlap. */
  isBusy = false
  /** What the simulation's machines share: the event loop, the timeline of events, and the store's history. */
  private readonly site: Site
  private readonly programs: ReadonlyMap<string, MemberProgram>
  private readonly leader: () => string | undefined

  /**
   * `programs` has the server program of each member, by the name of its machine. A program's `member` is the object
   * that it has opened from its data directory. `leader` returns the leader's name, or undefined while there is none.
   */
  constructor(site: Site, programs: ReadonlyMap<string, MemberProgram>, leader: () => string | undefined) {
    this.site = site
    this.programs = programs
    this.leader = leader
  }

  isMember({ name }: { readonly name: string }): boolean {
    return this.programs.has(name)
  }

  /** False from the moment when the member gets a new data directory, as in a restore, until it has opened that. */
  hasData(machine: Machine): boolean {
    return this.programOf(machine).member !== undefined
  }

  /** Runs the procedure in the background, and calls `done` at its end. */
  run(procedure: Procedure, done: () => void): void {
    if (procedure.next().done === true) done()
    else this.site.loop.schedule.after(pollMs, () => this.run(procedure, done))
  }

  /** Discards the history before the newest revision. */
  *compact(): Procedure {
    const programs = [...this.programs.values()]
    // An empty store is at revision 1.
    const revision = Math.max(...programs.map(({ member }) => member?.store.revision ?? 1))
    const hasCompacted = ({ store }: LocalMember): boolean => store.compacted >= revision
    const ignore = (): void => undefined

    // Submit the compaction again and again, until the leader has applied it.
    yield* this.waitForLeaderState(hasCompacted, (leader) =>
      leader.submit(
        { type: 'compact', revision, physical: false },
        { applied: ignore, readable: ignore, failed: ignore },
      ),
    )
    this.site.timeline.note(clusterSource, `compacted the history before revision ${revision}`)

    // Healthy followers learn of the compaction with the next heartbeat. Wait for them, but not for faulty ones.
    const deadline = this.site.loop.now + retryMs
    const isBehind = ({ member }: MemberProgram): boolean => member !== undefined && !hasCompacted(member)
    while (this.site.loop.now < deadline && programs.some(isBehind)) yield
  }

  /**
   * Removes the member. Once `mayAddNewMember` returns true, adds a new one at the same address, with an empty disk.
   * `draws` is the source of randomness for the new member's ID.
   */
  *replace(machine: Machine, mayAddNewMember: () => boolean, draws: RandomState): Procedure {
    this.isBusy = true
    const program = this.programOf(machine)

    // Remove the old member. It has no ID until it has started.
    while (program.id === undefined) yield
    const oldId = program.id
    yield* this.waitForLeaderState(
      (leader) => latestAndCommittedMembers(leader).every((ids) => !ids.includes(oldId)),
      (leader) => requestChange(leader, { type: 'remove', id: oldId }),
    )
    this.site.timeline.note(clusterSource, `removed ${machine.name}`)

    // Stop its process, and give the machine an empty data directory. `crash` returns the function that restarts it.
    while (!mayAddNewMember()) yield
    const restart = machine.crash()
    const noBackup = undefined
    program.reinstall(noBackup)

    // Add the new member. Its ID is random, but never 0.
    const newId = hexadecimal(BigInt(1 + Math.floor(random(draws) * 2 ** 52)))
    const contact = writeContact({ peerUrls: [program.peerUrl] })
    yield* this.waitForLeaderState(
      (leader) => latestAndCommittedMembers(leader).every((ids) => ids.includes(newId)),
      (leader) => requestChange(leader, { type: 'addVoter', id: newId, contact }),
    )
    this.site.timeline.note(clusterSource, `added ${machine.name} as a new member, with an empty disk`)

    // Start it, and wait until it votes.
    restart()
    yield* this.waitForLeaderState(({ replica }) => replica.status.committedMembership.voters.includes(newId))
    this.isBusy = false
  }

  /** Takes a backup from the member. The returned function replaces the whole cluster with one restored from it. */
  backUp(machine: Machine): () => void {
    const { timeline, history, machines } = this.site
    const { store } = present(this.programOf(machine).member, 'the member has data')
    const backup = backupOf(store, defaultRevisionBump)
    const { revision } = store

    this.isBusy = true
    timeline.note(clusterSource, `took a backup of revision ${revision}`, 'fault')

    return () => {
      const text = `restored the backup: the writes after revision ${revision} are lost`
      timeline.note(clusterSource, `${text}, and the revision is now ${backup.state.store.revision}`, 'fault')
      // The simulation's own record of the store must know that the keys go back in time.
      history.restored(backup.kvs)

      for (const target of machines.values()) {
        if (!this.isMember(target)) continue
        const restart = target.crash()
        this.programOf(target).reinstall(backup)
        restart()
      }
      this.isBusy = false
    }
  }

  private programOf({ name }: Machine): MemberProgram {
    return present(this.programs.get(name), 'the target is a member')
  }

  /**
   * Waits until there is a leader whose state satisfies `isDone`. Meanwhile, it calls `request` every `retryMs`, inside
   * the current leader's process.
   */
  private *waitForLeaderState(
    isDone: (leader: LocalMember) => boolean,
    request?: (leader: LocalMember) => void,
  ): Procedure {
    const { loop } = this.site
    let lastRequestAt = -Infinity

    for (;;) {
      const leader = this.findLeader()
      if (leader !== undefined && isDone(leader.member)) return

      const isDue = loop.now >= lastRequestAt + retryMs
      // A process that is paused or has crashed cannot take the request.
      if (isDue && leader?.process?.canRun === true) {
        lastRequestAt = loop.now
        leader.process.post(() => {
          // The callback runs a little later, when the member may no longer lead.
          if (this.leader() === leader.name) request?.(leader.member)
        })
      }
      yield
    }
  }

  private findLeader(): { name: string; member: LocalMember; process: Machine['process'] | undefined } | undefined {
    const name = this.leader()
    if (name === undefined) return undefined

    const member = this.programs.get(name)?.member
    return member === undefined ? undefined : { name, member, process: this.site.machines.get(name)?.process }
  }
}

function requestChange(leader: LocalMember, change: MembershipChange): void {
  const ignoreResult = (): void => undefined
  leader.replica.change([change], ignoreResult)
}

/** Two lists of member IDs. A change of the membership is complete when it shows in both. */
function latestAndCommittedMembers({ replica: { status } }: LocalMember): (readonly string[])[] {
  return [membersOf(status.membership), membersOf(status.committedMembership)]
}
