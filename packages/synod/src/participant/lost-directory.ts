/**
 * Tells the operator what to do about a participant whose data directory is lost or damaged.
 *
 * A participant is a node that runs a protocol without a replicated state machine. Its directory records what it has
 * promised to the others. Its peers cannot repair that, as they can in a replicated cluster. So it halts, and the
 * advice depends on its role.
 */
import type { Halt } from '../core/index.ts'
import { UnknownFormat } from '../journal/index.ts'
import { DirectoryUnusable } from '../member/disk/directory.ts'

/**
 * How a participant belongs to its group:
 *
 * - A `member` is one of the founders.
 * - A `signer` has joined later. The members store the random ID of its data directory, so that they notice if it comes
 *   back with another directory, and has therefore forgotten what it has signed.
 * - An `observer` has joined later too. It signs nothing, so the members store no such ID for it.
 */
export type Role = 'member' | 'signer' | 'observer'

/** A halt because the directory is lost or damaged. Its message is `problem`, followed by advice. */
export interface LostDirectory extends Halt {
  readonly problem: string
}

const noCopy = 'Do not restore the directory from a copy, because the node could then contradict what it has sent since'

/**
 * Adds advice to a halt if the participant's directory is lost or damaged. Returns any other halt unchanged.
 * `admitsJoiners` says whether the protocol lets new nodes join its group.
 */
export function withAdvice(halt: Halt, role: Role, admitsJoiners: boolean): Halt | LostDirectory {
  const problem = damageOf(halt)
  if (problem === undefined) return halt

  // The members accept an observer with any directory, so one whose files are damaged can simply start over.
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
  // 'corrupt' means that a file cannot be read. 'lost-disk' means that a peer knows this node with another directory.
  if (code !== 'corrupt' && code !== 'lost-disk') return undefined

  // Files that another release has written are reported as 'corrupt' too, but they are not damaged. For the journal,
  // the cause is then `UnknownFormat`. For the other files, it is a `DirectoryUnusable` without an underlying error.
  if (cause instanceof UnknownFormat) return undefined
  if (cause instanceof DirectoryUnusable) {
    const isFromOtherRelease = cause.cause === undefined
    return isFromOtherRelease ? undefined : withoutLastClause(message)
  }
  return message
}

/**
 * The message of a `DirectoryUnusable` ends with ": " and the advice to restore a copy. That suits a node of a
 * replicated cluster, which its peers can repair, but is unsafe for a participant.
 */
function withoutLastClause(message: string): string {
  return message.slice(0, message.lastIndexOf(': '))
}
