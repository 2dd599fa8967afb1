import type { LibsqlCoverageGoal } from './guarantees.ts'
import type { Call } from './history.ts'

/** The branches that some kinds of call exist for, by the kind and the outcome. */
const goalsOfBranches: Readonly<Record<string, LibsqlCoverageGoal>> = {
  'around a read: committed': 'transactions that awaited a read outside',
  'backup: confirmed': 'backups that were restored',
  'detours: committed': 'transactions that went on after an error',
  'fill: committed': 'large transactions that were committed',
  'migrate: committed': 'schema changes',
  'or rollback: confirmed': 'transactions that a conflict clause ended',
  'rest of a script: committed': 'scripts with two commits',
  'schema: committed': 'schema changes',
  'SQL transaction: committed': 'transactions that SQL began and committed',
  'SQL transaction: rejected': 'transactions that SQL began, and that were rejected',
  'write in a read transaction: committed': 'read transactions that went on to write',
  'write in a read transaction: rejected': 'read transactions that could not go on to write',
}

/** Returns the coverage goals that a call has reached, as far as its record shows them. */
export function goalsOf(call: Call): LibsqlCoverageGoal[] {
  const goals = [...goalsOfOutcome(call), goalsOfBranches[`${call.kind}: ${call.outcome}`], goalOfGivingUp(call)]
  return goals.filter((goal) => goal !== undefined)
}

function goalsOfOutcome({ kind, outcome, reason, isLocal, error }: Call): LibsqlCoverageGoal[] {
  switch (outcome) {
    case 'committed':
      return ['calls that were committed']
    case 'confirmed':
      if (kind === 'backup') return []
      if (kind === 'read') return isLocal === true ? ['reads', 'reads that were local'] : ['reads']
      if (kind.startsWith('failing') || kind === 'script') return ['errors that were confirmed']
      return ['rollbacks and read-only transactions that were confirmed']
    case 'rejected':
      if (reason === 'too-slow') return ['calls that were rejected', 'transactions that reached the time limit']
      if (reason === 'conflict') return ['calls that were rejected', 'transactions that a conflict aborted']
      // Only the program itself reports a rejection without an error.
      if (kind === 'rest of a script' && error === undefined) return ['scripts that were interrupted after a commit']
      return ['calls that were rejected']
    case 'unknown':
      return ['calls with an unknown outcome']
    case 'abandoned':
      return []
  }
}

/** Tells from the error in which state a live member has given up on the call, if it has. */
function goalOfGivingUp({ outcome, reason, before, error = '' }: Call): LibsqlCoverageGoal | undefined {
  if (outcome === 'unknown') return error.includes('timed out') ? 'timeouts with a run in doubt' : undefined
  if (reason !== 'no-leader') return undefined

  if (error.includes('the read timed out')) return 'timeouts of a read'
  if (error.includes('could not be confirmed')) return 'timeouts with an empty run in doubt'
  if (!error.includes('timed out: ')) return 'timeouts before a job had its number'
  return before.length > 0 ? 'timeouts of a transaction that had results' : 'timeouts of a job that was waiting'
}
