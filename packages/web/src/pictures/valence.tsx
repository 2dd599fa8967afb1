import type { JSX } from 'preact'
import type { ValenceScheduler } from '../lenses/flp.ts'
import { hueOf } from '../view/hues.ts'
import { Picture as Paxos } from './paxos.tsx'
import type { PictureProps } from './picture.ts'
import { NoDetour, OneMember, TwoMembers } from './valence/proof.tsx'
import { Inputs, LatestSteps, WholeRun } from './valence/run.tsx'
import type { ViewProps } from './valence/zones.tsx'
import './valence.css'

/** The views that a step of the lesson can choose by name. The default is `LatestSteps`. */
const views: Readonly<Record<string, (props: ViewProps) => JSX.Element>> = {
  inputs: Inputs,
  run: WholeRun,
  'no-detour': NoDetour,
  'two-members': TwoMembers,
  'one-member': OneMember,
}

/**
 * The playground's picture for the lesson on the FLP impossibility result.
 *
 * A configuration is a state of the whole system. It is bivalent if both 0 and 1 can still be decided, and otherwise
 * 0-valent or 1-valent. The picture has a column for each of the three kinds, called a zone: `only-0`, `both` and
 * `only-1`. An element is placed in a zone by having its name as a CSS class.
 *
 * The default view and the views `run` and `inputs` show the real run and its possible starts. The views `no-detour`,
 * `two-members` and `one-member` are fixed drawings for the proof of the paper's Lemma 3.
 *
 * The views give their elements names, by which a lesson can highlight them. ZONE stands for the name of a zone.
 *
 * - In a run: `state-STEP ZONE`, `held-STEP ZONE`, `taken-STEP` and `future ZONE by-IDS`.
 * - In the view `inputs`: `inputs-BITS ZONE`.
 * - In the proof: `order ZONE` and `contradiction`.
 */
export function Picture(props: PictureProps): JSX.Element {
  // The views ask the run's `scheduler` which values can still be decided, and it searches the possible futures for
  // that. Outside of a lesson there is no `scene`, and the run may be long. The searches would then block the page, so
  // show the ordinary picture of Paxos.
  if (props.scene === undefined) return <Paxos {...props} />

  const View = views[props.scene.view ?? ''] ?? LatestSteps
  return (
    <div class="valence" style={{ '--zero': hueOf('0'), '--one': hueOf('1') }}>
      <div class="valence-row valence-zones">
        <p class="only-0">
          <b>0-valent</b>only 0 can be decided
        </p>
        <p class="both">
          <b>bivalent</b>0 and 1 are both possible
        </p>
        <p class="only-1">
          <b>1-valent</b>only 1 can be decided
        </p>
      </div>
      <View {...props} at={Math.floor(props.at)} scheduler={props.record.scheduler as ValenceScheduler} />
    </div>
  )
}
