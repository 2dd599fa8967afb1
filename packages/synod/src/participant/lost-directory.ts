/**
 * Tells the operator what to do about a participant whose data directory is lost or damaged. Unlike a cluster member,
 * it cannot be repaired by its peers, so the advice depends on its role.
 */
import type { Halt } from '../core/index.ts'
import { UnknownFormat } from '../journal/index.ts'
import { DirectoryUnusable } from '../member/disk/directory.ts'

/**
 * How a participant belongs to its group. A `member` is one of the founders, and the others have joined later. The
 * members remember the disk of a `signer`, but not that of an `observer`, which signs nothing.
 */
export type Role = 'member' | 'signer' | 'observer'

/** A halt because the directory is lost or damaged. Its message is `problem`, followed by advice. */
export interface LostDirectory extends Halt {
  readonly problem: string
}

const noCopy = 'Do not restore the directory from a copy, because the node could then contradict what it has sent since'

/** Adds advice to a halt if the participant's directory is lost or damaged. Returns any other halt unchanged. */
export function withAdvice(halt: Halt, role: Role, admitsJoiners: boolean): Halt | LostDirectory {
  const problem = damageOf(halt)
  if (problem === undefined) return halt

  // The members do not remember an observer's disk, so an observer with a damaged directory can simply start over.
  const canStartOver = role === 'observer' && halt.code === 'corrupt'
  return { ...halt, problem, message: `${problem}. ${adviceFor(canStartOver, admitsJoiners)}` }
}

function adviceFor(canStartOver: boolean, admitsJoiners: boolean): string {
  if (canStartOver) return 'Start this joiner with an empty directory, and it fetches everything again'
  if (admitsJoiners) return `${noCopy}. Use the option \`join\` to return under a new name, with an empty directory`
  return (
    `${noCopy}. Leave it stopped: the others treat it as crashed. ` +
    'For later decisions, start all participants with a new `group` and empty directories'
  )
}

/** Returns the description of the damage without any advice, or undefined if the halt has another reason. */
function damageOf({ code, message, cause }: Halt): string | undefined {
  if (code !== 'corrupt' && code !== 'lost-disk') return undefined

  // Files that another release has written are reported as 'corrupt' too, but they are not damaged. The journal then
  // throws `UnknownFormat`, and the other files throw a `DirectoryUnusable` without an underlying error.
  if (cause instanceof UnknownFormat) return undefined
  if (cause instanceof DirectoryUnusable) return cause.cause === undefined ? undefined : withoutLastClause(message)
  return message
}

/**
 * The message of a `DirectoryUnusable` ends with ": " and the advice to restore a copy. That suits a cluster member,
 * which its peers can repair, but is unsafe for a participant.
 */
function withoutLastClause(message: string): string {
  return message.slice(0, message.lastIndexOf(': '))
}
