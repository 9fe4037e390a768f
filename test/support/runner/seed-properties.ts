/** Properties that name no seed take that of the run. */
import * as fc from 'fast-check'
import {runSeed} from '../random.ts'

fc.configureGlobal({seed: runSeed()})
