/**
 * Faults that outlast the short timeouts of a plan, so that live members give up on calls.
 *
 * @module
 */
import { present } from 'synod/internal/core'
import type { SimulatedTimeouts } from '../../../packages/synod/src/testing/replicas/simulated-replicas-options.ts'
import { pause, type AnyReplicas, type Replicas, type Trial } from './trial.ts'

interface Target extends Pick<Trial, 'noteFault'> {
  readonly replicas: AnyReplicas & Pick<Replicas, 'pause'>
}

/** Begins a fault that is to last this long, and returns a function that ends it. */
type Outage = (trial: Target, member: string, milliseconds: number) => () => void

/** It takes a member about this long to notice that it has lost its quorum. A call's timeout begins only then. */
const noticeMs = 600

/** Returns the length of a fault. Most outlast the timeouts, and some end while the member is about to give up. */
export function outageMs(replicas: Pick<Replicas, 'choose'>, { call, proposal }: SimulatedTimeouts): number {
  const giveUpMs = noticeMs + call + proposal
  return Math.ceil(giveUpMs / 2) + replicas.choose(giveUpMs)
}

/** Makes one outage after another until `signal` is aborted. */
export async function outlastTimeouts(trial: Target, timeouts: SimulatedTimeouts, signal: AbortSignal): Promise<void> {
  const { replicas } = trial
  const chooseFrom = <Item>(items: readonly Item[]): Item =>
    present(items[replicas.choose(items.length)], 'there is something to choose from')

  for (await pause(trial, 2000); !signal.aborted; await pause(trial, 4000)) {
    const milliseconds = outageMs(replicas, timeouts)
    const outage = chooseFrom([cutOff, stopReceiving, stopReceiving, cutAllLinks, crashOthers, pauseMember])

    const end = outage(trial, chooseFrom(replicas.members), milliseconds)
    await replicas.sleep(milliseconds)
    end()
  }
}

const cutOff: Outage = ({ replicas, noteFault }, member, milliseconds) => {
  noteFault(member, `is cut off for ${milliseconds} ms`)
  return replicas.isolate(member, { canSend: false })
}

/** The member's proposals may be applied, but it does not learn of that. */
const stopReceiving: Outage = ({ replicas, noteFault }, member, milliseconds) => {
  noteFault(member, `stops receiving for ${milliseconds} ms`)
  return replicas.isolate(member, { canSend: true })
}

/** Nobody else can write meanwhile, so a proposal that was given up may still be applied afterward. */
const cutAllLinks: Outage = ({ replicas, noteFault }, _member, milliseconds) => {
  noteFault('*', `all links are cut for ${milliseconds} ms`)
  const reconnections = replicas.members.map((member) => replicas.isolate(member, { canSend: false }))

  return () => {
    for (const reconnect of reconnections) reconnect()
  }
}

const crashOthers: Outage = ({ replicas, noteFault }, survivor, milliseconds) => {
  noteFault(survivor, `is the only member with power for ${milliseconds} ms`)
  const others = replicas.members.filter((member) => member !== survivor)
  for (const member of others) replicas.crash(member)

  return () => {
    for (const member of others) replicas.start(member)
  }
}

/** The member then finds its timeouts expired and the responses waiting, both at once. */
const pauseMember: Outage = ({ replicas, noteFault }, member, milliseconds) => {
  noteFault(member, `is paused for ${milliseconds} ms`)
  replicas.pause(member, milliseconds)
  return () => undefined
}
