/**
 * Node loads the source by itself. vitest would make a getter of every import, which slows the engine and the
 * simulator. So `vi.mock` does not reach it; `vi.spyOn` does.
 */
import {REPO_ROOT} from '../paths.ts'

export const NATIVE_SOURCE = {deps: {external: [new RegExp(`${RegExp.escape(REPO_ROOT)}src/`)]}}
