import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { phrase, type Phrase } from '../recording/phrase.ts'
import type { Scheduler } from '../recording/scheduler.ts'
import { inSlices } from '../session/slices.ts'
import { Words } from './words.tsx'

const lookingAhead = [phrase`The scheduler is looking ahead…`]
/** The previous step's text may stay for this many milliseconds, so that quick steps do not flicker. */
const oldTextMaxMs = 150

/** In free play on the FLP run: explains which event the adversarial scheduler chooses at this step, and why. */
export function Adversary({ scheduler, step }: { readonly scheduler: Scheduler; readonly step: number }): JSX.Element {
  const [explanation, setExplanation] = useState<readonly Phrase[]>(lookingAhead)

  useEffect(() => {
    let isWanted = true
    const timer = setTimeout(() => setExplanation(lookingAhead), oldTextMaxMs)
    // The search runs in short slices, and gives undefined if the student has moved to another step meanwhile.
    void inSlices(scheduler.explain(step), () => isWanted).then((words) => {
      clearTimeout(timer)
      return words !== undefined && setExplanation(words)
    })

    return () => {
      isWanted = false
      clearTimeout(timer)
    }
  }, [scheduler, step])

  return (
    <section class="adversary" aria-label="The scheduler">
      {explanation.map((words) => (
        <p>
          <Words of={words} />
        </p>
      ))}
    </section>
  )
}
