import { AssertionFailed } from 'synod/internal/core'
import { catalogue, type Chosen, type Explorable, type Space } from 'synod/internal/explorer'
import { describedModel, ownModels } from 'synod/internal/lab'
import { explorableFlp } from 'synod/internal/lab/flp'
import { UsageError } from '../../base/exit.ts'
import { closest } from '../../base/suggestions.ts'
import type { ExploreOptions } from './settings.ts'

// The models that `synod explore` can check. A model (`Explorable`) has `parameters`, also called bounds, such as the
// number of crashes. Each bound is a flag of the command. Given a value for each bound (`Chosen`), the model creates
// the `Space` of states to search.

/** All models that can be checked, with Synod's own protocols first. */
export const models: readonly Explorable[] = [...ownModels, explorableFlp, ...catalogue]

/**
 * A placeholder for a user's protocol. All such protocols have the same bounds, so the help can list their flags
 * without loading a file. The placeholder is never searched, so it never has to `make` a node.
 */
export const userFileModel: Explorable = describedModel({
  name: 'FILE',
  make: () => {
    throw new TypeError('FILE is only a placeholder')
  },
})

/** The names of all models' bounds. */
export const boundNames: ReadonlySet<string> = new Set(
  [...models, userFileModel].flatMap(({ parameters }) => parameters.map(({ name }) => name)),
)

/** Creates a model's space of states. Throws `UsageError` if these bounds do not fit together. */
export function spaceOf(model: Explorable, bounds: Chosen): Space {
  try {
    // Some conflicts between bounds show only when the initial states are built, so build them once as a trial. That
    // modifies the space, so the caller gets a fresh one.
    const trialSpace = model.space(bounds)
    trialSpace.starts(() => {})
    return model.space(bounds)
  } catch (error) {
    if (!(error instanceof AssertionFailed)) throw error
    throw new UsageError(`invalid combination of bounds for ${model.name}: ${error.message}`)
  }
}

/** Throws `UsageError` for an unknown name, and suggests the closest one. */
export function modelNamed(name: string): Explorable {
  const found = models.find((model) => model.name === name)
  if (found !== undefined) return found

  const names = models.map((model) => model.name)
  const suggestion = closest(name, names)
  const hint = suggestion === undefined ? 'run `synod explore` to list the models' : `did you mean ${suggestion}?`
  throw new UsageError(`unknown model ${name}: ${hint}`)
}

/**
 * Returns the value of each of the model's bounds: the flag's value if it was given, and otherwise the default
 * (`fallback`). Throws `UsageError` for a value out of range, and for a flag that belongs to another model.
 */
export function boundsFromOptions(model: Explorable, options: ExploreOptions): Chosen {
  const given = [...boundNames].filter((name) => options[camelCased(name)] !== undefined)
  const modelFlags = model.parameters.map(({ name }) => `--${name}`)
  const unknown = given.find((name) => !modelFlags.includes(`--${name}`))
  if (unknown !== undefined)
    throw new UsageError(`${model.name} has no option --${unknown}. Its bounds are ${modelFlags.join(', ')}`)

  return Object.fromEntries(
    model.parameters.map(({ name, fallback, least, most }) => {
      const value = Number(options[camelCased(name)] ?? fallback)
      if (value >= least && value <= most) return [name, value]
      throw new UsageError(`--${name} must be from ${least} to ${most} for ${model.name}, not ${value}`)
    }),
  )
}

/** Converts `max-term` to `maxTerm`, the key under which the command line parser stores that option. */
function camelCased(name: string): string {
  return name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())
}
