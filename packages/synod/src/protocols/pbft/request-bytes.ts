import type { NodeId } from '../../core/index.ts'
import type { Request, Sequence } from './messages.ts'
import { decidedOf, type PbftState } from './state.ts'

// Not in the paper: bounds on what a liar can make a replica keep, and hand on.

const mebibyte = 1024 * 1024

/** Above what a member packs into a command. With its certificate the request still fits into a frame of 16 MiB. */
export const requestBytesMax: number = 15 * mebibyte

/** For the requests of undecided numbers together. The head of each segment repeats them. */
const undecidedBytesMax = 64 * mebibyte

/** A whole window of these is no burden. */
const smallBytes = 64 * 1024

/**
 * Whether the replica may keep this request for this number. A lying primary could leave one number open, and fill the
 * window behind it. The next number to be decided always has room, so the others get theirs in turn.
 */
export function hasRoomFor(state: PbftState, sequence: Sequence, { command }: Request): boolean {
  const decided = decidedOf(state)
  let bytes = command.bytes.length
  if (bytes <= smallBytes || sequence <= decided + 1) return true
  for (const [other, { requests, arrived }] of Object.entries(state.slots)) {
    if (Number(other) <= decided || Number(other) === sequence) continue
    for (const kept of new Set([...Object.values(requests), arrived?.request])) bytes += kept?.command.bytes.length ?? 0
  }
  return bytes <= undecidedBytesMax
}

/** Smaller answers cost little more than their questions. */
const freeBytes = 4096

/**
 * Whether another replica may get an answer of this size, which then counts against it. A liar could ask for the largest
 * request thousands of times in one turn. An honest replica asks again in the next status interval.
 */
export function mayHandOn(state: PbftState, to: NodeId, bytes: number): boolean {
  if (bytes <= freeBytes) return true
  const before = state.handedOn[to] ?? 0
  if (before > requestBytesMax) return false
  state.handedOn[to] = before + bytes
  return true
}
