import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { Member } from '../../../proto/message-types.ts'
import { lostQuorumAdvice, quorumOf, stalledRepairAdvice } from '../../cluster/quorum-state.ts'
import { reportedHealth } from '../../cluster/reported-health.ts'
import { ok, problem, warning } from '../finding.ts'
import type { Finding } from '../finding.ts'
import type { Answer } from './answer.ts'

// The check of `synod doctor` for a cluster's fault tolerance. Its result is a finding, built as `ok`, `warning` or
// `problem` from the check's name, what was found, and any advice.

const unhealthyAdvice =
  'fix the unhealthy members, and keep the others running (docs/operate/monitoring.md#member-conditions-and-fault-tolerance)'

/**
 * Reports how many more members can fail before writes stop. The cases go from the worst to the best.
 *
 * Of the `voters`, some are known to be `running`. Of those, some are `repairing`: they have lost data, and cannot vote
 * until their peers have repaired them. `needed` is the size of a quorum. The quorum `isLost` if too few voters are
 * running, unless a leader shows that we merely cannot reach them.
 */
export function checkQuorum(answers: readonly Answer[], members: readonly Member[]): Finding {
  const { voters, running, repairing, needed, isLost } = quorumOf(answers, members)
  const anyResponse = answers.find(({ response }) => response !== undefined)?.response
  const faultModel = reportedFaultModel(anyResponse?.engine)

  // There are two estimates of how many more voters may fail, and the lower one counts. One is the members' own, which
  // etcd does not report. The other comes from our count of the voters.
  const { tolerance: reportedSpare = Infinity, reasons = [] } = reportedHealth(answers, members) ?? {}
  const countedSpare = running - repairing - needed
  const spareVoters = Math.min(reportedSpare, countedSpare)

  const why = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`
  const damaged = repairing === 0 ? '' : ` (${repairing} cannot vote until repaired)`
  const found = `${running} of ${voters} voters are running${damaged}, ${needed} are needed`

  if (isLost) return problem('quorum', `${found}: writes fail`, lostQuorumAdvice)
  if (running < needed) {
    const unreachable = `only ${running} of ${voters} voters are reachable from here, but there is a leader, which needs ${needed}`
    return warning('quorum', unreachable, 'run this again, from a machine that can reach all members')
  }
  if (spareVoters < 0) {
    const advice = repairing > 0 ? stalledRepairAdvice(faultModel) : unhealthyAdvice
    return problem('quorum', `${found}: writes fail, because too few can store them${why}`, advice)
  }

  const margin = `${spareVoters} more ${spareVoters === 1 ? 'failure' : 'failures'} can be tolerated${why}`
  if (voters === 1) {
    return warning(
      'quorum',
      'one voter: no failure can be tolerated, and its disk holds the only copy',
      `add ${faultModel.isByzantine ? 'three' : 'two'} members: synod member add`,
    )
  }
  if (running < voters) {
    const replace = ', or replace them (docs/operate/membership.md#replace-a-member)'
    return warning('quorum', `${found}: ${margin}`, `start the missing members${faultModel.isByzantine ? '' : replace}`)
  }
  if (repairing > 0) return warning('quorum', `${found}: ${margin}`, 'stop no member until the repair is complete')
  const spareVotersIfAllHealthy = voters - needed
  if (spareVoters < spareVotersIfAllHealthy) return warning('quorum', `${found}: ${margin}`, unhealthyAdvice)
  if (voters % 2 === 0 && !faultModel.isByzantine) {
    const odd = `${voters} voters tolerate no more failures than ${voters - 1}`
    return warning('quorum', `${found}: ${margin}; ${odd}`, 'add or remove one voter')
  }
  return ok('quorum', `${found}: ${margin}`)
}
