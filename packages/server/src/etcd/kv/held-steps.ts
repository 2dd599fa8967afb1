import type { Unary } from 'synod/internal/grpc'
import type { Steps } from 'synod/internal/store'
import { answerNow } from '../failures.ts'
import type { Needs } from '../parts.ts'

// Long reads run in steps, one per tick of the event loop, so that other calls are served in between. Meanwhile they
// hold the revision log, so that a compaction does not free the revisions that they are reading.

/**
 * Calls `step` now, and then once per tick until it returns false. Until then, the store keeps the revisions that are
 * readable now.
 */
export function runHeldSteps({ member, responses }: Needs<'member' | 'responses'>, step: () => boolean): void {
  if (!step()) return

  const { log, compacted } = member.store
  const release = log.hold(compacted)
  responses.steps.add(() => {
    const hasMore = step()
    if (!hasMore) release()
    return hasMore
  })
}

/** Runs steps that end the call, until they are done or the call is canceled. Fails it if the response is too long. */
export function answerInSteps(
  etcd: Needs<'member' | 'responses'>,
  call: Unary,
  steps: Steps<void>,
  kind: 'read' | 'write' = 'read',
): void {
  runHeldSteps(etcd, () => {
    let hasMore = false
    const runStep = (): void => {
      hasMore = !call.cancelled && steps.next().done !== true
    }

    answerNow(call, runStep, kind)
    return hasMore
  })
}
