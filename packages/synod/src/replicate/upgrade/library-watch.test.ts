import { expect, test } from 'vitest'
import { simpleMembership, type EngineStatus, type Index } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { Signals } from '../base/signals.ts'
import { ReplicaState } from '../base/states.ts'
import { LibraryWatch } from './library-watch.ts'

/** Watches a log in which the members a and b have these libraries from the indexes 0, 10, 20 and so on. */
function watch(history: readonly (readonly string[])[], decided: Index = Infinity) {
  const memberships = history.map(([a, b], position) => {
    const contacts = {
      a: writeContact({ features: [`library:${a}`] }),
      b: writeContact({ features: [`library:${b}`] }),
    }
    return { index: 10 * position, membership: simpleMembership(['a', 'b'], contacts) }
  })
  const status = { memberships, decided, compacted: 0 } as Partial<EngineStatus> as EngineStatus

  const requests: Index[] = []
  const machine = { requestSnapshot: (index: Index) => void requests.push(index) }
  const state = new ReplicaState()
  const libraryWatch = new LibraryWatch({
    member: { status } as LocalMember,
    machine,
    state,
    library: 'new',
    signals: new Signals(),
  })
  return { libraryWatch, state, requests }
}

const rollingUpdate = [
  ['old', 'old'],
  ['new', 'old'],
  ['new', 'new'],
  ['new', 'new'],
]

test('the log is replaced through the last change of a library, but only once the state is confirmed', () => {
  const { state, requests } = watch(rollingUpdate)

  state.enter('comparing')
  expect(requests).toEqual([])

  state.enter('serving')
  expect(requests).toEqual([20])
})

test('a change that is not committed holds learners back, but calls for no snapshot yet', () => {
  const { libraryWatch, state } = watch(rollingUpdate, 9)

  state.enter('serving')

  expect(libraryWatch.hasEntriesBeforeChange).toBe(true)
  expect(libraryWatch.lastChange).toBe(0)
})
