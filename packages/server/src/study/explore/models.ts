import { AssertionFailed } from 'synod/internal/core'
import { catalogue, type Chosen, type Explorable, type Space } from 'synod/internal/explorer'
import { describedModel, ownModels } from 'synod/internal/lab'
import { explorableFlp } from 'synod/internal/lab/flp'
import { UsageError } from '../../base/exit.ts'
import { closest } from '../../base/suggestions.ts'
import type { ExploreOptions } from './settings.ts'

// The models that `synod explore` can check. A model's parameters are its bounds, such as the number of crashes, and
// each of them is a flag. Given a value for each, the model creates the space of states to search.

/** All models that can be checked, with Synod's own protocols first. */
export const models: readonly Explorable[] = [...ownModels, explorableFlp, ...catalogue]

/** Stands for any user's protocol in the help and in the list of flags. */
export const anyFile: Explorable = describedModel({
  name: 'FILE',
  make: () => {
    throw new TypeError('FILE is only a placeholder')
  },
})

/** The names of all models' bounds. */
export const boundNames: ReadonlySet<string> = new Set(
  [...models, anyFile].flatMap(({ parameters }) => parameters.map(({ name }) => name)),
)

/** Throws `UsageError` if these bounds do not fit together. */
export function spaceOf(model: Explorable, bounds: Chosen): Space {
  try {
    // Some bounds conflict only when the initial states are built, so build them once. That changes a space, so the
    // search gets a new one.
    model.space(bounds).starts(() => {})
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

/** The given bounds, and the defaults of all others. Throws `UsageError` for bounds that the model does not have. */
export function chosenBy(model: Explorable, options: ExploreOptions): Chosen {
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

/** The key under which commander stores an option. */
function camelCased(name: string): string {
  return name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())
}
