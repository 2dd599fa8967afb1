import { describe, expect, test } from 'vitest'
import { ArtefactUnreadable, artefactVersion, drawPlan, readArtefact } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

// A replay file, or _artefact_, holds the plan of a failed simulated run. Goal: `readArtefact` rejects an invalid one,
// and says why.

describe('reading an invalid replay file', () => {
  const plan = drawPlan(raftSubject, 1, { nodes: 5, duration: 20_000, without: ['strikes'] })

  test('a replay file with an unsupported version is rejected with the reason', () => {
    const newer = JSON.stringify({ synod: 'artefact', version: artefactVersion + 1, plan })

    expect(() => readArtefact(newer)).toThrow(
      `version ${artefactVersion + 1}, but this release uses version ${artefactVersion}`,
    )
  })

  test('a text that is not a complete replay file is rejected', () => {
    for (const text of ['', '{', '[]', '{"synod":"history"}', `{"synod":"artefact","version":${artefactVersion}}`])
      expect(() => readArtefact(text)).toThrow(ArtefactUnreadable)
  })

  test('a replay file with a field of the wrong type is rejected with the name of the field', () => {
    const broken = JSON.stringify({
      synod: 'artefact',
      version: artefactVersion,
      trace: '',
      plan: { ...plan, nodes: 3 },
    })

    expect(() => readArtefact(broken)).toThrow('plan.nodes should be of type array, not number')
  })
})
