import { describeModel, integer, ModelSpace, toggle, type Explorable } from '../../explorer/index.ts'
import { forkModel } from './fork-model.ts'
import { rotationModel } from './rotation-model.ts'

/**
 * The command-line options with which `synod explore` checks finality in delegated proof of stake. There are two
 * models, and the option `missed` chooses between them:
 *
 * - `forkModel` has two branches, missed turns and an election.
 * - `rotationModel` has any number of branches, but no missed turns and no election.
 *
 * The arguments of `integer` are a description, the default, the minimum and the maximum.
 */
const describedModel = describeModel({
  name: 'delegated-proof-of-stake',
  description: 'Honest producers, with missed turns, a fork and an election',
  bounds: {
    producers: integer('Number of producers', 4, 1, 5),
    turns: integer('Number of blocks produced', 8, 1, 30),
    stages: integer(
      'Confirmation stages. With 1, a block is irreversible once enough producers have built on it',
      2,
      1,
      2,
    ),
    repeats: toggle('1: a producer may confirm a height that it has confirmed on another branch'),
    missed: toggle('1: any turn may be missed, on two branches. 0: none is, on any number, without an election', 1),
    common: integer('Number of blocks before the fork, at most', 0, 0, 30),
    replaced: integer('Number of producers that the election replaces, or 0 for no election', 5, 0, 5),
    earlierRules: toggle('1: the election rules of releases before 0.2.0'),
  },
  space: ({ stages, repeats, missed, ...rest }) => {
    const bounds = { ...rest, oneStage: stages === 1, confirmsAgain: repeats }
    return missed ? new ModelSpace(forkModel(bounds)) : new ModelSpace(rotationModel(bounds))
  },
})

/**
 * The model for `synod explore`. The command line always passes a value for `missed`, by default 1. Only a replay file
 * from an earlier release lacks it. Such a file was recorded without missed turns, so a missing value means 0.
 */
export const explorableProducers: Explorable = {
  ...describedModel,
  space: (chosen) => describedModel.space({ missed: 0, ...chosen }),
}
