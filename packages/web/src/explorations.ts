import { readExploration, type Exploration, type Shows, type Space } from 'synod/internal/explorer'
import { ArtefactUnreadable } from 'synod/internal/simulator'
import { genericModelLens } from './lenses/parts/generic.ts'
import { loadLens } from './protocols.ts'
import { ExploredRecording } from './recording/explored.ts'
import type { Recorded } from './recording/recording.ts'

/**
 * Opens a replay file from `synod explore`, which holds a path that the model checker has found. Throws
 * `ArtefactUnreadable`.
 */
export async function recordExploration(text: string): Promise<Recorded> {
  const exploration = parseExploration(text)
  const { model: name, bounds } = exploration

  // The page lacks the code of a user's own model, so such a file carries a recording of its steps.
  if ('recording' in (JSON.parse(text) as object)) {
    const [{ stepTapeIn }, { TapedRecording }] = await Promise.all([
      import('./server.ts'),
      import('./recording/taped.ts'),
    ])
    const tape = stepTapeIn('run.json', text)
    if (tape !== undefined) return new TapedRecording(text, name, tape)
  }

  // A lens module may supply the model, and how to show it. Otherwise the registry and the generic lens are used.
  const { explored, model, title = name } = await loadLens(name)
  const explorable = model ?? (await import('./registered.ts')).modelNamed(name)
  const space = explorable.space(bounds)
  if (!isShown(space)) throw new ArtefactUnreadable(`the model ${name} cannot be shown`)

  const lens = explored ?? genericModelLens(title)
  return new ExploredRecording(space, lens, exploration)
}

function parseExploration(text: string): Exploration {
  try {
    return readExploration(text)
  } catch (cause) {
    throw new ArtefactUnreadable(cause instanceof Error ? cause.message : String(cause), { cause })
  }
}

/** Whether a model can describe its states as members and messages, which the page needs to draw them. */
function isShown(space: Space): space is Space & Shows {
  return 'scene' in space
}
