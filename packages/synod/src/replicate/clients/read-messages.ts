import { Malformed } from '../../core/index.ts'
import { decodeValue } from '../../machine/values/values.ts'
import { isRecord } from '../base/message-values.ts'
import {
  sequenceWindow,
  subjects,
  type ClientMessage,
  type Head,
  type MemberMessage,
  type Subject,
} from './messages.ts'

// A message between a client and a member is one line: a JSON object, called its _head_, and optionally a value. This
// file decodes the head, and checks that its fields have the types that messages.ts declares. Unknown fields are
// ignored. In both directions, `id` identifies a call within its connection.

const isText = (value: unknown): boolean => typeof value === 'string'
const isOptionalText = (value: unknown): boolean => value === undefined || isText(value)
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0

/** Decodes the head of a message that a client has sent. Throws `Malformed`. */
export function readClientMessage(text: string): ClientMessage {
  return readHead(text, isClientMessage) as ClientMessage
}

/** Decodes the head of a message that a member has sent. Throws `Malformed`. */
export function readMemberMessage(text: string): MemberMessage {
  return readHead(text, isMemberMessage) as MemberMessage
}

function readHead(text: string, isValid: (head: Head) => boolean): unknown {
  const head = decodeValue(text)
  if (isRecord(head) && isValid(head)) return head
  throw new Malformed('a message has an unknown type or invalid fields')
}

function isClientMessage(head: Head): boolean {
  const { type, id, name } = head
  switch (type) {
    case 'command':
      return isCommandRequest(head)
    case 'query':
      return isCount(id) && isText(name) && typeof head['local'] === 'boolean'
    case 'subscribe':
      return isCount(id) && isText(head['after'])
    case 'vouch':
      // A PBFT client asks for a signed answer. `subjects` lists what it can be about: commands, queries or events.
      return isCount(id) && subjects.includes(head['about'] as Subject) && typeof head['proposes'] === 'boolean'
    case 'admin':
      return isCount(id) && isText(name)
    case 'consumed':
      // The client has read this much of a stream, so the member may send more.
      return isCount(id) && isCount(head['length'])
    case 'position':
    case 'cancel':
      return isCount(id)
    case 'hello':
      return isCount(head['version']) && typeof head['client'] === 'string' && /^[\w-]{1,64}$/.test(head['client'])
    default:
      return type === 'ping'
  }
}

/**
 * Most of these fields let the cluster apply a repeated command only once:
 *
 * - `sequence` is the client's number for this command, and `lowest` that of the oldest one for which it still waits.
 * - `since` promises that this command is not among the first `since` commands that the cluster has applied.
 * - `key` is the caller's idempotency key, if any.
 *
 * `timeLeft` is for how many more milliseconds the client waits.
 */
function isCommandRequest({ id, name, key, sequence, lowest, since, timeLeft, isRetry }: Head): boolean {
  if (isRetry !== undefined && isRetry !== true) return false
  if (timeLeft !== undefined && !isCount(timeLeft)) return false
  if (!isCount(sequence) || !isCount(lowest)) return false

  const isInWindow = sequence >= lowest && sequence - lowest < sequenceWindow
  return isInWindow && isCount(id) && isText(name) && isOptionalText(key) && isCount(since)
}

function isMemberMessage(head: Head): boolean {
  switch (head['type']) {
    case 'result':
    case 'item':
    case 'error':
      return isCount(head['id'])
    case 'welcome':
      return isText(head['cluster']) && isCount(head['electionTimeout']) && isCount(head['commands']) && isStatus(head)
    case 'status':
      return isStatus(head)
    case 'refused':
      return isText(head['reason']) && typeof head['permanent'] === 'boolean'
    default:
      return head['type'] === 'alive' && isCount(head['commands'])
  }
}

/**
 * Checks what a member says about itself and its cluster, in a `welcome` or a `status` message. `problem` is why it
 * cannot serve commands now. `generation` rises with each recovery from lost data.
 */
function isStatus({ member, leader, problem, generation, lineage, addresses }: Head): boolean {
  if (generation !== undefined && !isCount(generation)) return false
  if (!isRecord(addresses) || !Object.values(addresses).every(isText)) return false
  return isText(member) && isOptionalText(leader) && isOptionalText(problem) && isOptionalText(lineage)
}
