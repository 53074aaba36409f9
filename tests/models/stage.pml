/* A model of the Stage law (docs/internals/transactions.md), for Spin: one parallel commit over some regions, its
 * owner, two other clients that resolve it, and a view. Each atomic block is one applied entry. A request may arrive at
 * any later time, and a region may forget its outcomes. Any client may stop at any step.
 *
 * With TWO_PHASE, the primary key's region gets a Decide instead of a hold (Verdict law). One region may never respond
 * to the owner, which then has to free the keys of the others (Outage law).
 *
 * Each BUG_ symbol removes one rule, and Spin must then find an error. */

#ifndef REGIONS
#define REGIONS 3 /* or 2 */
#endif
#define LAST (REGIONS - 1)
#define PRIMARY 0

mtype = { none, success, failure, staged, forgotten };

/* The regions. */
bool held[REGIONS];
bool written[REGIONS];
bool discarded[REGIONS];
mtype holdOutcome[REGIONS] = none;
mtype outcome = none;
bool record;

/* What the owner has heard of each hold, and what it has told its caller. */
mtype heard[REGIONS] = none;
mtype told = none;

/* Whether a region's request may be executed. Attempts that a store has rejected do not count. */
bool sent[REGIONS];
bool stopped;

#define ALL(array, value) (array[0] == value && array[1] == value && array[LAST] == value)
#define ANY(array, value) (array[0] == value || array[1] == value || array[LAST] == value)
#define KEPT(region) (held[region] || written[region])

inline check() {
  assert(!(ANY(written, true) && ANY(discarded, true)));
  assert(!(told == success && ANY(discarded, true)));
  assert(!(told == failure && ANY(written, true)));
  assert(!ANY(written, true) || (KEPT(0) && KEPT(1) && KEPT(LAST)))
}

inline resolve(region, commits) {
  if
  :: held[region] && commits -> written[region] = true
  :: held[region] && !(commits) -> discarded[region] = true
  :: else
  fi;
  held[region] = false;
  check()
}

inline ask(answer) {
  if
  :: record -> answer = success
#ifndef BUG_ASK_ABORTS
  :: !record && held[PRIMARY] -> answer = staged
#endif
  :: else ->
    outcome = (outcome == none -> failure : outcome);
    answer = outcome
  fi
}

inline conclude(commits, answer) {
  if
  :: held[PRIMARY] ->
    resolve(PRIMARY, commits);
    record = commits;
    answer = (commits -> success : failure);
    outcome = (outcome == none -> answer : outcome)
  :: else -> ask(answer)
  fi
}

/* The record is deleted only after every region has answered. */
inline settle(commits, place) {
  for (place : 0 .. REGIONS - 1) {
    atomic { resolve(place, commits) }
  }
  record = (commits -> false : record)
}

/* The attempts of one hold. Each may fail a condition, and its response may be lost. */
proctype hold(byte region) {
  mtype answer;
end_unsent:
  atomic {
#ifdef TWO_PHASE
    (region != PRIMARY || (heard[1] == success && heard[LAST] == success)) &&
#endif
    !stopped -> sent[region] = true
  }
end:
  do
  :: atomic {
      if
      :: holdOutcome[region] != none -> answer = holdOutcome[region]
#ifndef BUG_LATE_STAGE
      :: holdOutcome[region] == none && region == PRIMARY && outcome != none -> answer = failure
#endif
      :: else ->
        if
        :: held[region] = true; answer = success
#ifdef TWO_PHASE
          if
          :: region == PRIMARY -> resolve(PRIMARY, true); record = true; outcome = success
          :: else
          fi
#endif
        :: answer = failure
        fi;
        holdOutcome[region] = answer
      fi;
      if
      :: heard[region] == none -> heard[region] = answer
      :: true
      fi;
      answer = none
    }
  od
}

/* What a region has forgotten it never executes. */
proctype floor() {
end:
  do
  :: holdOutcome[0] = forgotten
  :: holdOutcome[1] = forgotten
  :: holdOutcome[LAST] = forgotten
  :: outcome = forgotten
  od
}

/* An owner that needs the lost region waits for ever, and so do the keys that it holds. */
inline await(region) {
  if
  :: region == lost -> assert(lost == PRIMARY && ALL(sent, true)); goto blocked
  :: else
  fi
}

proctype owner() {
  mtype answer = none;
  byte place;
  byte lost;
  atomic {
    select(lost : 0 .. REGIONS);
    if
    :: ALL(heard, success) -> told = success; check()
    :: ANY(heard, failure) -> answer = failure
#ifndef BUG_ASK_UNSENT
    :: ANY(sent, false) -> answer = failure
    :: ALL(sent, true)
#else
    :: true
#endif
#ifdef BUG_DISCARD_IN_DOUBT
    :: true -> answer = failure
#endif
    fi;
#ifndef BUG_KEEP_SENDING
    stopped = true
#endif
  }
  atomic {
    if
    :: answer == none ->
#ifdef BUG_OWNER_PROBES
      await(LAST);
#endif
      await(PRIMARY);
      conclude(told == success, answer)
    :: else
    fi;
    lost = 0
  }
  atomic { told = (told == none && answer != forgotten -> answer : told); check() };
  settle(answer == success, place);
blocked:
}

/* A client of an earlier release is one that stops when it hears "staged". */
proctype resolver() {
  mtype answer;
  byte place;
  bool commits = true;
  atomic { ask(answer) };
  if
  :: answer == staged ->
    for (place : 0 .. REGIONS - 1) {
      atomic {
        commits = commits && held[place];
#ifndef BUG_PROBE_ALLOWS
        holdOutcome[place] = (holdOutcome[place] == none -> failure : holdOutcome[place])
#endif
      }
    }
    atomic { conclude(commits, answer) }
  :: else
  fi;
  settle(answer == success, place)
}

/* All regions stand still. A view shows an intent if it has the commit record. */
proctype view() {
end:
  atomic {
#ifndef BUG_VIEW_STAGED
    !held[PRIMARY] ->
#endif
    assert(told != success || record || ALL(written, true))
  }
}

init {
  atomic {
    run hold(0);
    run hold(1);
#if REGIONS > 2
    run hold(2);
#endif
    run floor();
    run owner();
    run resolver();
    run resolver();
    run view()
  }
}
