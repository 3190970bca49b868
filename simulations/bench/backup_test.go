package main

import (
	"testing"
	"time"
)

func TestABackupThatFallsBehindFailsTheRow(t *testing.T) {
	load := produceLoad{MBps: 100, For: backupIntervals * time.Second}
	for progress, keptUp := range map[backupProgress]bool{
		{points: backupIntervals, bytes: 500e6}:     true,
		{points: backupIntervals - 1, bytes: 400e6}: true,
		{points: backupIntervals, bytes: 399e6}:     false,
		{points: backupIntervals - 2, bytes: 600e6}: false,
	} {
		if err := progress.checkKeptUp(600e6, load); (err == nil) != keptUp {
			t.Errorf("%+v of 600 MB: %v", progress, err)
		}
	}
}
