import { expect, test } from 'vitest'
import { simpleMembership, type EngineStatus } from '../../core/index.ts'
import { Handlers } from '../../machine/declared/handlers.ts'
import type { WriteRecorder } from '../../machine/index.ts'
import { rulesAt } from '../../machine/log/levels.ts'
import { writeContact } from '../../member/index.ts'
import { leaderExecutionFeature } from '../upgrade/published.ts'
import { silent } from '../options.ts'
import { ExecutionChoice } from './choice.ts'
import type { Execution } from './execution.ts'

const onEveryMember = {} as Execution
const onLeader = {} as Execution

/** The choice of a member without the option, at a level at which the log does not say where commands run. */
function choiceBeside(peerFeatures: string[]): ExecutionChoice {
  const membership = simpleMembership(['a', 'b'], { b: writeContact({ disk: '5f', features: peerFeatures }) })

  return new ExecutionChoice({
    member: { status: { membership } as EngineStatus },
    machine: { rules: rulesAt(2), version: 1, commands: 1, recorder: {} as WriteRecorder, execution: 'all' },
    handlers: new Handlers({ commands: { add: () => undefined } }, 1),
    holdUpgrade: false,
    log: silent,
    onEveryMember,
    onLeader,
  })
}

test('a member follows the option of a peer, even if the log has not recorded it', () => {
  expect(choiceBeside([]).current).toBe(onEveryMember)
  expect(choiceBeside([leaderExecutionFeature]).current).toBe(onLeader)
})
