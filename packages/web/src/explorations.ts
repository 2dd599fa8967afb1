import { readExploration, type Exploration, type Shows, type Space } from 'synod/internal/explorer'
import { ArtefactUnreadable } from 'synod/internal/simulator'
import { genericModelLens } from './lenses/parts/generic.ts'
import { loadLens } from './protocols.ts'
import { ExploredRecording } from './recording/explored.ts'
import type { Recorded } from './recording/recording.ts'

/**
 * Opens a replay file from `synod explore`, which holds a path of events that the model checker has found. Returns the
 * run in the form that the playground shows. Throws `ArtefactUnreadable` if the file cannot be used.
 */
export async function recordExploration(text: string): Promise<Recorded> {
  const exploration = parseExploration(text)
  const { model: name, bounds } = exploration

  // The page lacks the code of a user's own model, so such a file carries a `recording` of its steps. `stepTapeIn`
  // parses that into a "tape", and is loaded only when it is needed. The file name 'run.json' appears in its error
  // messages.
  if ('recording' in (JSON.parse(text) as object)) {
    const [{ stepTapeIn }, { TapedRecording }] = await Promise.all([
      import('./server.ts'),
      import('./recording/taped.ts'),
    ])
    const tape = stepTapeIn('run.json', text)
    if (tape !== undefined) return new TapedRecording(text, name, tape)
  }

  // A built-in model is run by the page itself. A lens translates the model's states and messages for display. If the
  // model has its own lens module, that may also supply the model, which saves loading the registry of all models.
  const { explored: ownLens, model: ownModel, title = name } = await loadLens(name)
  const model = ownModel ?? (await import('./registered.ts')).modelNamed(name)

  // The bounds, such as the number of crashes, determine the space of states in which the path was found.
  const space = model.space(bounds)
  if (!canBeDrawn(space)) throw new ArtefactUnreadable(`the model ${name} cannot be shown`)

  const lens = ownLens ?? genericModelLens(title)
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
function canBeDrawn(space: Space): space is Space & Shows {
  return 'scene' in space
}
