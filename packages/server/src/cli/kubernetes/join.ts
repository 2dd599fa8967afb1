import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import { CommandError } from '../../base/exit.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { attempt } from './attempt.ts'
import { claimInitialMember, readRecord, recordName } from './bootstrap-record.ts'
import type { BootstrapRecord } from './bootstrap-record.ts'
import type { Pod, PodMembership } from './pod.ts'
import { finishRestore } from './staged-restore.ts'
import type { Volume } from './volume.ts'

// Terms used in this file:
//
// - A pod's "ordinal" is the number at the end of its name.
// - The "record" is a ConfigMap that the pods share. It says whether a cluster was ever created. It also has the last
//   `restore` of a backup, and the IDs of the clusters that a restore or a forced new cluster has `replaced`.
// - `attempt(promise)` returns a `CommandError` as a value, instead of throwing it.
// - `pod.membership(ordinals)` asks those pods for their cluster and its members. It fails unless they have a quorum,
//   so a membership that it returns is called "confirmed".
// - `pod.startOptions(ordinals)` returns the settings for a member whose peers are those pods. A member with data knows
//   its peers already, so the list may then be empty.

const emptyRecord: BootstrapRecord = { replaced: [], restore: undefined }

/** How many times the other pods are asked for a quorum before a new cluster is forced. */
const quorumCheckRounds = 10

/**
 * Decides how `synod kubernetes start` runs a pod's member: with the data on its volume, by joining the running
 * cluster, or as an initial member of a new one. Waits until one of these is possible, and returns the member's
 * settings. Every step is safe to repeat. The main cases are:
 *
 *     The volume has        The other pods                  The pod
 *     a member's data       have no quorum                  starts that member
 *     a member's data       list that member                starts that member
 *     a member's data       no longer list that member      deletes the data, and joins
 *     a replaced cluster    (not asked)                     sets the data aside, and goes on as if it had none
 *     no data               have a quorum                   joins under a new member ID
 *     no data               have no quorum                  helps to create a cluster if none ever existed, or waits
 */
export async function prepareMember(pod: Pod, volume: Volume, log: Logger): Promise<StartOptions> {
  let lastReported = ''
  for (;;) {
    // Each try reads the volume anew, because the operator may restore a backup into it while the pod waits.
    const outcome = await attempt(tryToPrepare(pod, volume, log))
    if (!(outcome instanceof CommandError)) return outcome

    if (outcome.message !== lastReported) log.warn(`this pod is waiting to join: ${outcome.message}`)
    lastReported = outcome.message
    await sleep(pod.options.electionTimeout)
  }
}

/** Rejects with a `CommandError` if the pod must wait. */
async function tryToPrepare(pod: Pod, volume: Volume, log: Logger): Promise<StartOptions> {
  // A member with data must be able to start while Kubernetes is unreachable, because the quorum may be waiting for it.
  // So a record that cannot be read counts as empty.
  const record = await attempt(readRecord(pod))
  const { replaced, restore } = record instanceof CommandError ? emptyRecord : record
  // If the backup for that restore waits on this pod's volume, create the new cluster's data from it.
  if (restore !== undefined) await finishRestore(pod, volume, restore, log)

  // The IDs of the member and the cluster whose data is on the volume. Undefined if there is no data, or only that of a
  // member that has never taken part in a cluster.
  const storedMember = await volume.owner()
  if (storedMember === undefined) return joinOrBootstrap(pod, volume, log)

  // `forced` means that a start with `--force-new-cluster` was interrupted. The member finishes it when it starts.
  if (storedMember === 'forced') return pod.startOptions([])

  // A member of a replaced cluster must not run. Its data directory is kept under another name.
  if (replaced.includes(storedMember.cluster)) {
    await volume.setAside(log)
    return joinOrBootstrap(pod, volume, log)
  }

  // An operator has asked for a new cluster from this volume's data. Obey only if no cluster is running.
  if (volume.hasForceRequest()) {
    const settings = await volume.forceSettings()
    const liveCluster = await findLiveCluster(pod)
    await volume.clearForceRequest()
    if (liveCluster === undefined) return { ...pod.startOptions([]), ...settings }
    log.warn(`the request to force a new cluster is ignored, because cluster ${liveCluster} has a quorum`)
  }

  return resumeOrRejoin(pod, volume, storedMember, log)
}

/** For a pod with data: starts the stored member, unless the other pods' membership shows that it was removed. */
async function resumeOrRejoin(
  pod: Pod,
  volume: Volume,
  { cluster, self: memberId }: { readonly cluster: string; readonly self: string },
  log: Logger,
): Promise<StartOptions> {
  const confirmed = await attempt(pod.replicas().then(async (replicas) => pod.membership(pod.others(replicas))))
  // The others have no quorum, perhaps because they are waiting for this member.
  if (confirmed instanceof CommandError) return pod.startOptions([])

  if (confirmed.cluster !== cluster) {
    // A member that was removed from its own cluster has nothing to go back to, so it joins the running one.
    if (volume.isRemoved()) {
      await volume.setAside(log)
      return joinOrBootstrap(pod, volume, log)
    }
    // Otherwise either cluster may be the right one, and only the operator can decide.
    log.warn(
      `this pod has the data of cluster ${cluster}, but other pods serve cluster ${confirmed.cluster}. ` +
        "If theirs is the right one, delete this pod's data claim and the pod",
    )
    return pod.startOptions(ordinalsIn(confirmed))
  }

  const isStillMember = confirmed.members.some(({ id }) => id === memberId)
  if (isStillMember) return pod.startOptions(ordinalsIn(confirmed))

  log.info(`member ${memberId} was removed from the cluster, so this pod deletes its data and joins again`)
  await volume.discardMember()
  return joinOrBootstrap(pod, volume, log)
}

/** For a pod without data: joins the other pods' cluster, or takes part in creating one if none has ever existed. */
async function joinOrBootstrap(pod: Pod, volume: Volume, log: Logger): Promise<StartOptions> {
  const replicas = await pod.replicas()
  if (pod.ordinal >= replicas) throw new CommandError(`the StatefulSet has only ${replicas} replicas`)

  const others = pod.others(replicas)
  const confirmed = await attempt(pod.membership(others))
  if (!(confirmed instanceof CommandError)) return joinCluster(pod, volume, confirmed, others, log)

  // No cluster is running. Register this pod in the record, which decides whether it may help to create one. If so, the
  // claim has the initial members' ordinals, and a random `token` that gives the new cluster an ID of its own.
  const claim = await claimInitialMember(pod, replicas, await volume.id())
  if (claim === undefined) throw new CommandError(noQuorumMessage(pod, confirmed))
  const names = claim.ordinals.map((ordinal) => pod.nameOf(ordinal)).join(', ')
  log.info(
    `ConfigMap ${recordName(pod)} names ${names} as the initial members of a new cluster, which needs all of them to start`,
  )
  return pod.startOptions(claim.ordinals, claim.token)
}

/** Adds this pod as a new member to the cluster that the pods with the ordinals `others` serve. */
async function joinCluster(
  pod: Pod,
  volume: Volume,
  confirmed: PodMembership,
  others: readonly number[],
  log: Logger,
): Promise<StartOptions> {
  const { replaced } = await readRecord(pod)
  if (replaced.includes(confirmed.cluster))
    throw new CommandError(`other pods still serve cluster ${confirmed.cluster}, which was replaced`)

  // The cluster may still list an earlier member at this pod's address. This pod lacks that member's data, so it must
  // join under a new ID. That holds even if the earlier member seems never to have started: a peer may have met it, and
  // would then refuse the same ID with a different disk.
  const earlierMember = confirmed.members.find(({ ordinal }) => ordinal === pod.ordinal)
  if (earlierMember !== undefined) {
    await pod.remove(others, earlierMember.id)
    log.info(`removed member ${earlierMember.id} from the cluster, because this pod does not have its data`)
  }

  // The volume may have the files of a member that never took part in a cluster.
  await volume.discardMember()
  await pod.addSelf(others)
  return pod.startOptions(ordinalsIn(confirmed))
}

/** Returns the ID of the cluster if the other pods have a quorum. Asks repeatedly, since they may be in an election. */
async function findLiveCluster(pod: Pod): Promise<string | undefined> {
  const others = pod.others(await pod.replicas())
  for (let round = 0; round < quorumCheckRounds; round++) {
    const confirmed = await attempt(pod.membership(others))
    if (!(confirmed instanceof CommandError)) return confirmed.cluster
    await sleep(pod.options.electionTimeout)
  }
  return undefined
}

function ordinalsIn({ members }: PodMembership): number[] {
  return members.flatMap(({ ordinal }) => ordinal ?? [])
}

function noQuorumMessage(pod: Pod, { message }: CommandError): string {
  return (
    `no other pod has confirmed a quorum, and ConfigMap ${recordName(pod)} shows that the cluster was already ` +
    `created. If most volumes are lost, see docs/operate/kubernetes.md. To start over without any data, delete that ` +
    `ConfigMap and all volumes, and install the chart again.\n${message}`
  )
}
