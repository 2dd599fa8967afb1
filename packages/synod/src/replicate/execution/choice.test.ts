import { expect, test } from 'vitest'
import { simpleMembership, type EngineStatus, type Logger } from '../../core/index.ts'
import { Handlers } from '../../machine/declared/handlers.ts'
import type { ExecutionSetting, WayOfExecution, WriteRecorder } from '../../machine/index.ts'
import { rulesAt } from '../../machine/log/levels.ts'
import { writeContact } from '../../member/index.ts'
import { defaultExecutionFeature, leaderExecutionFeature } from '../upgrade/published.ts'
import { silent } from '../options.ts'
import { ExecutionChoice } from './choice.ts'
import type { Execution } from './execution.ts'

const onEveryMember = {} as Execution
const onLeader = {} as Execution

interface Situation {
  readonly level: number
  /** The setting of this member's machine. */
  readonly own: ExecutionSetting
  readonly peerFeatures: string[]
  /** Where commands run according to the log. */
  readonly logged?: WayOfExecution
  readonly log?: Logger
}

function choiceIn({ level, own, peerFeatures, logged = 'all', log = silent }: Situation): ExecutionChoice {
  const membership = simpleMembership(['a', 'b'], { b: writeContact({ disk: '5f', features: peerFeatures }) })
  const state = { rules: rulesAt(level), version: 1, recorder: {} as WriteRecorder }

  return new ExecutionChoice({
    member: { status: { membership } as EngineStatus },
    machine: { ...state, execution: logged, executionSetting: () => own },
    handlers: new Handlers({ commands: { add: () => undefined } }, 1, own),
    log,
    onEveryMember,
    onLeader,
  })
}

test('a member follows the option of a peer, even if the log has not recorded it', () => {
  expect(choiceIn({ level: 3, own: 'all', peerFeatures: [] }).current).toBe(onEveryMember)
  expect(choiceIn({ level: 3, own: 'all', peerFeatures: [leaderExecutionFeature] }).current).toBe(onLeader)
})

test('the default counts as the option only from level 4, and a member warns until then', () => {
  const warnings: string[] = []
  const log = { ...silent, warn: (message: string) => void warnings.push(message) }
  const withDefault = { own: 'default' as const, peerFeatures: [defaultExecutionFeature], log }
  const before = choiceIn({ ...withDefault, level: 3 })
  const after = choiceIn({ ...withDefault, level: 4 })

  expect(before.current).toBe(onEveryMember)
  expect(before.wanted).toBeUndefined()
  expect(after.current).toBe(onLeader)
  expect(after.wanted).toBe('leader')
  expect(warnings).toEqual([expect.stringContaining('once the Synod upgrade is finalized')])
})

test.each([
  { own: 'default', peerFeatures: [], wanted: undefined },
  { own: 'all', peerFeatures: [defaultExecutionFeature], wanted: undefined },
  { own: 'all', peerFeatures: [], wanted: 'all' },
] as const)('below level 4, commands leave the leader only if no member has the default: %j', (members) => {
  const { own, peerFeatures, wanted } = members

  expect(choiceIn({ level: 3, logged: 'leader', own, peerFeatures: [...peerFeatures] }).wanted).toBe(wanted)
})
