/**
 * What a process with an empty directory asks its peers, and what they answer. The transport carries both as an
 * _inquiry_. A reader ignores bytes at the end, so that a later release can append fields.
 *
 * @module
 */
import { Malformed, Reader, readList, readMembership, readOptional } from '../../core/index.ts'
import { writeList, writeMembership, writeOptional, Writer } from '../../core/index.ts'
import type { Introduction, NodeId } from '../../core/index.ts'
import { noMarkYet } from './founding-mark.ts'

export interface Question {
  /** The asker's name and peer URL. */
  readonly name: string
  readonly url: string
  /** A random text for this start of the asker. The member that is added for the asker has it in its contact. */
  readonly token: string
  /** The ID of the cluster that the asker wants to be added to. Undefined while it has not chosen one. */
  readonly cluster: string | undefined
}

interface PeerFacts {
  /** The name of the process that answers. */
  readonly name: string
  /** The disk with which it knows each peer, by the peer's ID. */
  readonly disks: ReadonlyMap<NodeId, string>
}

/** The peer has never taken part in a cluster. */
export interface EmptyPeer extends PeerFacts {
  readonly type: 'empty'
  /** The engine and the members with which it would found a cluster. See `foundingList`. */
  readonly list: string
  /** Whether its directory was filled from a backup or an import. */
  readonly isRestored: boolean
  /** The mark with which it founds the cluster, or `noMarkYet`. */
  readonly mark: string
  /** Whether it may begin a new, empty history. Releases up to 0.5.0 do not say, which counts as no. */
  readonly hasConsent: boolean
}

export interface MemberPeer extends PeerFacts {
  readonly type: 'member'
  readonly self: NodeId
  readonly introduction: Introduction
  /** Why the asker has not been added yet. Only a leader says this, and only if the asker has chosen its cluster. */
  readonly obstacle: string | undefined
}

export type Answer = EmptyPeer | MemberPeer

/** Describes a new cluster. Its initial members must have equal descriptions, or they would compute different IDs. */
export function foundingList(engine: string, urls: Readonly<Record<string, string>>): string {
  const members = Object.keys(urls).toSorted()
  return `${members.map((name) => `${name}=${urls[name]}`).join(', ')} (${engine})`
}

export function encodeQuestion({ name, url, token, cluster }: Question): Uint8Array {
  const out = new Writer()
  for (const text of [name, url, token]) out.text(text)
  writeOptional(cluster, writeText, out)
  return out.written
}

/** Throws `Malformed`. */
export function decodeQuestion(bytes: Uint8Array): Question {
  const input = new Reader(bytes)
  return { name: input.text(), url: input.text(), token: input.text(), cluster: readOptional(input, readText) }
}

export function encodeAnswer(answer: Answer): Uint8Array {
  const out = new Writer()
  out.text(answer.type)
  out.text(answer.name)
  writeList([...answer.disks], writeDisk, out)

  if (answer.type === 'empty') {
    out.text(answer.list)
    out.flag(answer.isRestored)
    out.text(answer.mark)
    out.flag(answer.hasConsent)
    return out.written
  }

  const { cluster, protocol, decided, membership } = answer.introduction
  for (const text of [answer.self, cluster, protocol]) out.text(text)
  out.u53(decided)
  writeMembership(membership, out)
  writeOptional(answer.obstacle, writeText, out)
  return out.written
}

/** The smallest size of a peer's ID and disk, which is that of two empty texts. */
const diskBytesMin = 8

/** Throws `Malformed`. */
export function decodeAnswer(bytes: Uint8Array): Answer {
  const input = new Reader(bytes)
  const type = input.text()
  const name = input.text()
  const disks = new Map(readList(input, diskBytesMin, () => [input.text(), input.text()] as const))

  if (type === 'empty') {
    const list = input.text()
    const isRestored = input.flag()
    if (input.at === bytes.length) throw new Malformed('it runs a release of Synod before 0.5.0: upgrade it')

    const mark = readMark(input)
    const hasConsent = input.at < bytes.length && input.flag()
    return { type, name, disks, list, isRestored, mark, hasConsent }
  }
  if (type !== 'member') throw new Malformed(`its answer has the unknown type ${JSON.stringify(type)}`)

  const self = input.text()
  const introduction = {
    cluster: input.text(),
    protocol: input.text(),
    decided: input.u53(),
    membership: readMembership(input),
  }
  return { type, name, disks, self, introduction, obstacle: readOptional(input, readText) }
}

function readMark(input: Reader): string {
  const mark = input.text()
  if (mark === noMarkYet || /^[0-9a-f]{8}$/u.test(mark)) return mark
  throw new Malformed('its answer has an invalid part of a cluster ID')
}

function writeDisk([id, disk]: readonly [NodeId, string], out: Writer): void {
  out.text(id)
  out.text(disk)
}

function writeText(text: string, out: Writer): void {
  out.text(text)
}

function readText(input: Reader): string {
  return input.text()
}
