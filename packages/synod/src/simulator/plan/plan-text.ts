// The wording of the parts of a simulator's plan, for timelines and for the messages of violations. Two helpers format
// the numbers: `grouped` adds thousands separators, and `counted` adds a noun in the singular or plural.

import type { Bottleneck } from './bottlenecks.ts'
import type { Duration } from './draws.ts'
import type { Fault, LastingFault, Restore, Slowdown } from './faults.ts'
import type { ContestRange, AdminOperation, Plan } from './plan.ts'

/** Describes a fault, without its time: `power cut at b, for 300 ms, after 4 disk operations`. */
export function faultText(fault: Fault, nodes: Plan['nodes']): string {
  const period = 'for' in fault ? `, for ${grouped(fault.for)} ms` : ''

  switch (fault.type) {
    case 'partition':
      return `partition (${fault.shape}) of ${linksText(fault.links, nodes)}${period}`
    case 'loss':
      return `${percent(fault.share)} of messages lost on ${linksText(fault.links, nodes)}${period}`
    case 'duplication':
      return `${percent(fault.share)} of messages duplicated on ${linksText(fault.links, nodes)}${period}`
    case 'corruption':
      return `${percent(fault.share)} of messages corrupted on ${linksText(fault.links, nodes)}${period}`
    case 'reordering':
      return `messages reordered on ${linksText(fault.links, nodes)}${period}`
    case 'latency':
      return `messages take ${durationText(fault.latency)} on ${linksText(fault.links, nodes)}${period}`
    case 'flapping':
      return `connections reset every ${grouped(fault.every)} ms on ${linksText(fault.links, nodes)}${period}`
    case 'drift':
      return `${fault.node}'s clock runs at ${fault.rate} times normal speed${period}`
    case 'jump':
      return `${fault.node}'s clock jumps forward by ${grouped(fault.by)} ms`
    case 'slow':
      return `${fault.node} is slow, ${fault.turn} ms per event${period}`
    case 'stall':
      return `${fault.node} is paused${period}`
    case 'crash': {
      const trigger =
        fault.messages === undefined ? '' : `, after it has sent ${counted(fault.messages, 'more message')}`
      return `crash of ${fault.node}${period}${trigger}`
    }
    case 'powerCut': {
      const trigger = fault.operations === 0 ? '' : `, after ${counted(fault.operations, 'disk operation')}`
      return `power cut at ${fault.node}${period}${trigger}`
    }
    case 'blackout': {
      const spared = fault.except.length === 0 ? '' : `; ${fault.except.join(', ')} stopped without losing data`
      return `power cut everywhere${period}${spared}`
    }
    case 'wipe':
      return `${fault.node}'s disk is replaced with an empty one${period}`
    case 'truncation':
      return `crash of ${fault.node}${period}, and one of its files is truncated or deleted`
    case 'revert':
      return `${fault.node}'s disk is copied; after ${grouped(fault.age)} ms or more it crashes${period}, and starts on the copy`
    case 'bitFlip':
      return `${counted(fault.flips, 'byte')} flipped on ${fault.node}'s disk${period}`
    case 'unreadable':
      return `${counted(fault.blocks, 'block')} on ${fault.node}'s disk cannot be read${period}`
    case 'misdirectedWrite':
      return `${fault.node}'s next write within ${grouped(fault.for)} ms goes to the wrong sector`
    case 'failingSync':
      return `syncs fail on ${fault.node}'s disk${period}`
    case 'fullDisk':
      return `${fault.node}'s disk has only ${counted(fault.spare, 'byte')} free${period}`
    case 'noDescriptors':
      return `${fault.node} is out of file descriptors${period}`
    case 'stalledDisk':
      return `${fault.node}'s disk hangs${period}`
    case 'slowDisk':
      return `syncs take ${fault.syncTime} ms on ${fault.node}'s disk${period}`
  }
}

const lastingFaultTexts: Readonly<Record<LastingFault['type'], string>> = {
  fullDisk: 'has a full disk',
  stalledDisk: 'has a disk that hangs',
  noDescriptors: 'can open no more files',
  deaf: 'receives no messages',
  mute: 'cannot send messages',
  partial: 'reaches only one healthy member',
}

/** Describes a fault of an outage: `the leader has a full disk`. */
export function lastingFaultText({ type, role }: LastingFault): string {
  return `${role === 'leader' ? 'the leader' : 'a follower'} ${lastingFaultTexts[type]}`
}

/** Describes a slowdown: `all syncs take up to 1500 ms, and the leader crashes`. */
export function slowdownText({ syncTime, crashesLeader }: Slowdown): string {
  return `all syncs take up to ${syncTime} ms${crashesLeader ? ', and the leader crashes' : ''}`
}

/** Describes a plan's contests: `contests 300 to 399 of the bare engines`. */
export function contestsText({ first, count }: ContestRange): string {
  const which = count === 1 ? `contest ${first}` : `contests ${first} to ${first + count - 1}`
  return `${which} of the bare engines`
}

/** Describes a restore: `a new cluster removes a voter, and is restored from older copies`. */
export function restoreText({ loss, change }: Restore): string {
  const changeTexts = { none: '', removal: 'removes a voter, and ', replacement: 'replaces a voter, and ' }
  const lossTexts = {
    copies: 'is restored from older copies',
    snapshots: 'loses the snapshots of most voters',
    fork: 'continues on older copies of most volumes',
  }
  return `a new cluster ${changeTexts[change]}${lossTexts[loss]}`
}

/** Describes a bottleneck: `a – b adds 80 ms to a round trip, and carries 10 Mbit/s`. */
export function bottleneckText(bottleneck: Bottleneck): string {
  switch (bottleneck.type) {
    case 'link':
      return `${bottleneck.between.join(' – ')} adds ${bottleneck.roundTrip} ms to a round trip, and carries ${bottleneck.megabits} Mbit/s`
    case 'sync':
      return `syncs take ${bottleneck.time} ms longer on ${bottleneck.node}'s disk`
    case 'apply':
      return `applying takes about ${bottleneck.time} ms per step at ${bottleneck.node}`
  }
}

/**
 * Describes an admin operation, without its time. Only the system under test understands the `operation` itself, so the
 * caller supplies `describe` for it.
 */
export function adminOperationText(
  { nodes, operation, newcomers }: AdminOperation,
  describe: (operation: unknown) => string,
): string {
  const machines = newcomers.map(({ id, after }) => {
    const start = after === null ? 'never started' : `started ${grouped(after)} ms later`
    return `; ${id} is a new machine, ${start}`
  })
  const receiver = nodes.length === 1 ? nodes[0] : `the first of ${nodes.join(', ')} that is up`
  return `asks ${receiver}: ${describe(operation)}${machines.join('')}`
}

/** Describes the loss, delay, duplication or corruption of a single message. */
export function deviationText({ link, frame, fate, by = 0 }: Plan['deviations'][number]): string {
  const words = { lost: 'lost', doubled: 'duplicated', damaged: 'corrupted', late: `${grouped(by)} ms late` }
  // The cluster's nodes are needed only to recognize "all links", which a single link never is.
  return `message ${frame} on ${linksText([link], [])} is ${words[fate]}`
}

/** Describes a random duration: `2 to 5 ms`. */
export function durationText(duration: Duration): string {
  switch (duration.kind) {
    case 'uniform':
      return duration.min === duration.max ? `${duration.min} ms` : `${duration.min} to ${duration.max} ms`
    case 'exponential':
      return `${duration.min} ms plus ${duration.mean} ms on average`
    case 'stragglers':
      return `${duration.min} to ${duration.max} ms, occasionally ${duration.straggle} ms longer`
  }
}

/** Describes links, which are named `a>b`: `a – b` for both directions, `a → b` for one, or `all links`. */
function linksText(links: readonly string[], nodes: Plan['nodes']): string {
  const all = new Set(links)
  // The two links of a two-node cluster are shown as `a – b` instead.
  if (all.size > 2 && all.size === nodes.length * (nodes.length - 1)) return 'all links'

  const texts: string[] = []
  for (const link of links) {
    const [from = '', to = ''] = link.split('>')
    const isOneWay = !all.has(`${to}>${from}`)
    // A link that is listed in both directions is named once, when its nodes are in alphabetical order.
    if (isOneWay) texts.push(`${from} → ${to}`)
    else if (from < to) texts.push(`${from} – ${to}`)
  }
  return texts.join(', ')
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`
}

/** Formats a number with thousands separators: `1,200`, `0.25`. */
export function grouped(value: number, decimals = 0): string {
  const [whole = '', fraction] = value.toFixed(decimals).split('.')
  // Insert a comma wherever a multiple of three digits follows.
  const text = whole.replaceAll(/\B(?=(\d{3})+$)/g, ',')
  return fraction === undefined ? text : `${text}.${fraction}`
}

/** Formats a count with its noun: `1 run`, `12 runs`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${grouped(count)} ${count === 1 ? one : many}`
}
