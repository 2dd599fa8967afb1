import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import { CommandError } from '../../base/exit.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { attempt } from './attempt.ts'
import { claimInitialMember, readRecord, recordName } from './bootstrap-record.ts'
import type { Pod, PodMembership } from './pod.ts'
import { finishRestore } from './staged-restore.ts'
import type { Volume } from './volume.ts'

/** How many times the other pods are asked for a quorum before a new cluster is forced. */
const quorumChecks = 10

/**
 * Decides how `synod kubernetes start` runs a pod's member: with the data on its volume, by joining the running
 * cluster, or as an initial member of a new one. Waits until one of these is possible, and returns the member's
 * settings. Every step is safe to repeat.
 *
 * `attempt` returns a `CommandError` instead of throwing it. The "record" is the ConfigMap in which the pods note that
 * their cluster was created, restored or replaced (bootstrap-record.ts). A pod's "ordinal" is the number in its name.
 */
export async function prepareMember(pod: Pod, volume: Volume, log: Logger): Promise<StartOptions> {
  // The volume is read again each time, because the operator may restore a backup into it while the pod waits.
  let lastReported = ''
  for (;;) {
    const outcome = await attempt(prepareOnce(pod, volume, log))
    if (!(outcome instanceof CommandError)) return outcome

    if (outcome.message !== lastReported) log.warn(`this pod is waiting to join: ${outcome.message}`)
    lastReported = outcome.message
    await sleep(pod.options.electionTimeout)
  }
}

/** Rejects with a `CommandError` if the pod must wait. */
async function prepareOnce(pod: Pod, volume: Volume, log: Logger): Promise<StartOptions> {
  // A member with data needs neither Kubernetes nor a quorum to start: the quorum may be waiting for it.
  const record = await attempt(readRecord(pod))
  const { replaced = [], restore } = record instanceof CommandError ? {} : record
  if (restore !== undefined) await finishRestore(pod, volume, restore, log)

  // A member with data knows its peers, so `startOptions([])` below needs to name no other pods.
  const owner = await volume.owner()
  if (owner === undefined) return joinOrBootstrap(pod, volume, log)
  // An interrupted `--force-new-cluster`, which the member finishes when it starts.
  if (owner === 'forced') return pod.startOptions([])
  if (replaced.includes(owner.cluster)) {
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

  // Compare the volume's member with the membership that the other pods confirm. If they cannot, start with the data.
  const confirmed = await attempt(pod.replicas().then(async (replicas) => pod.membership(pod.others(replicas))))
  if (confirmed instanceof CommandError) return pod.startOptions([])

  if (confirmed.cluster !== owner.cluster) {
    if (volume.isRemoved()) {
      await volume.setAside(log)
      return joinOrBootstrap(pod, volume, log)
    }
    log.warn(
      `this pod has the data of cluster ${owner.cluster}, but other pods serve cluster ${confirmed.cluster}. ` +
        "If theirs is the right one, delete this pod's data claim and the pod",
    )
    return pod.startOptions(ordinalsIn(confirmed))
  }
  if (confirmed.members.some(({ id }) => id === owner.self)) return pod.startOptions(ordinalsIn(confirmed))

  log.info(`member ${owner.self} was removed from the cluster, so this pod deletes its data and joins again`)
  await volume.discardMember()
  return joinOrBootstrap(pod, volume, log)
}

/** For a pod without data: joins the other pods' cluster, or takes part in creating one if none has ever existed. */
async function joinOrBootstrap(pod: Pod, volume: Volume, log: Logger): Promise<StartOptions> {
  const replicas = await pod.replicas()
  if (pod.ordinal >= replicas) throw new CommandError(`the StatefulSet has only ${replicas} replicas`)

  const others = pod.others(replicas)
  const confirmed = await attempt(pod.membership(others))
  if (confirmed instanceof CommandError) {
    const claim = await claimInitialMember(pod, replicas, await volume.id())
    if (claim === undefined) throw new CommandError(noQuorum(pod, confirmed))
    const names = claim.ordinals.map((ordinal) => pod.nameOf(ordinal)).join(', ')
    log.info(
      `ConfigMap ${recordName(pod)} names ${names} as the initial members of a new cluster, which needs all of them to start`,
    )
    return pod.startOptions(claim.ordinals, claim.token)
  }

  const { replaced } = await readRecord(pod)
  if (replaced.includes(confirmed.cluster))
    throw new CommandError(`other pods still serve cluster ${confirmed.cluster}, which was replaced`)

  // Remove the earlier member at this pod's address, even if it has never started: a peer may remember a disk for it.
  const earlierMember = confirmed.members.find(({ ordinal }) => ordinal === pod.ordinal)
  if (earlierMember !== undefined) {
    await pod.remove(others, earlierMember.id)
    log.info(`removed member ${earlierMember.id} from the cluster, because this pod does not have its data`)
  }

  await volume.discardMember()
  await pod.addSelf(others)
  return pod.startOptions(ordinalsIn(confirmed))
}

/** Returns the ID of the cluster if the other pods have a quorum. Asks repeatedly, since they may be in an election. */
async function findLiveCluster(pod: Pod): Promise<string | undefined> {
  const others = pod.others(await pod.replicas())
  for (let round = 0; round < quorumChecks; round++) {
    const confirmed = await attempt(pod.membership(others))
    if (!(confirmed instanceof CommandError)) return confirmed.cluster
    await sleep(pod.options.electionTimeout)
  }
  return undefined
}

function ordinalsIn({ members }: PodMembership): number[] {
  return members.flatMap(({ ordinal }) => ordinal ?? [])
}

function noQuorum(pod: Pod, { message }: CommandError): string {
  return (
    `no other pod has confirmed a quorum, and ConfigMap ${recordName(pod)} shows that the cluster was already ` +
    `created. If most volumes are lost, see docs/operate/kubernetes.md. To start over without any data, delete that ` +
    `ConfigMap and all volumes, and install the chart again.\n${message}`
  )
}
